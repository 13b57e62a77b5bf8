package meshaudit_test

import (
	"bytes"
	"context"
	"fmt"
	"log"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/report"
)

// This example loads a directory of manifests, predicts each proxy's configuration and writes a report.
func Example() {
	manifests, err := load.Files(context.Background(), load.Options{Filenames: []string{"audit/demo/shop"}})
	if err != nil {
		log.Fatal(err)
	}
	// An invalid manifest is reported as a diagnostic, so that the other manifests can still be analyzed.
	for _, d := range manifests.Diagnostics {
		fmt.Printf("%s: %s\n", d.Source.File, d.Text)
	}

	// Synthesize the Pods, addresses and EndpointSlices that a cluster would create.
	complete.Apply(manifests, complete.Options{})

	prediction, err := audit.Run(manifests.Snapshot(), audit.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(prediction.Proxies), "proxies")

	// Write the report of the scope command and print its first sentence.
	var text bytes.Buffer
	if err := report.Scope(&text, prediction, report.ScopeOptions{}); err != nil {
		log.Fatal(err)
	}
	headline, _, _ := bytes.Cut(text.Bytes(), []byte(".\n"))
	fmt.Printf("%s\n", headline)

	// Output:
	// 27 proxies
	// 27 proxies receive 2.6 MB of configuration and need at least 488 MiB of memory
}
