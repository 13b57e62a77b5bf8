package complete_test

import (
	"context"
	"fmt"
	"log"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/load"
)

func ExampleApply() {
	manifests, err := load.Files(context.Background(), load.Options{Filenames: []string{"../demo/shop"}})
	if err != nil {
		log.Fatal(err)
	}
	complete.Apply(manifests, complete.Options{}) // the manifests have Deployments, but no Pods
	prediction, err := audit.Run(manifests.Snapshot(), audit.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(prediction.Proxies), "proxies")
	// Output: 27 proxies
}
