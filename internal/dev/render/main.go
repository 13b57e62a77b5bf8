// Command cmd prints everything that its path arguments render to, for the comparison with Helm in conformance.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

func main() {
	out, err := render.Run(context.Background(), render.Options{
		Filenames: os.Args[1:], Namespace: "default", Analyzed: func(_, _ string) bool { return false },
	})
	if err != nil {
		log.Fatal(err)
	}
	if len(out.Gaps) > 0 {
		log.Fatal(out.Gaps)
	}
	for _, doc := range out.Documents {
		fmt.Printf("---\n%s", doc.Text)
	}
}
