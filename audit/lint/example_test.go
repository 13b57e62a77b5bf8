package lint_test

import (
	"context"
	"fmt"
	"log"

	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/lint"
)

func ExampleRun() {
	mesh, err := (&input.Options{Demo: "shop"}).Read(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	report, err := lint.Run(mesh.Snapshot, lint.Options{})
	if err != nil {
		log.Fatal(err)
	}
	first := report.Findings[0]
	fmt.Println(first.Severity, first.Rule)
	// Output: error MA3002
}
