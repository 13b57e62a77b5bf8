// Command cmd prints everything that its path arguments render to, for the comparisons with Helm and helmfile.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

func main() {
	environment := flag.String("e", "", "helmfile environment")
	flag.Parse()
	out, err := render.Run(context.Background(), render.Options{
		Settings:  render.Settings{HelmfileEnvironment: *environment},
		Filenames: flag.Args(), Namespace: "default", Analyzed: func(_, _ string) bool { return false },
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
