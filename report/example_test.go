package report_test

import (
	"log"
	"os"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/report"
)

func ExampleDocumentJSON() {
	err := report.DocumentJSON(os.Stdout, result.Source{File: "shop.yaml", Line: 91})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// {
	//   "file": "shop.yaml",
	//   "line": 91
	// }
}
