package result_test

import (
	"encoding/json"
	"fmt"
	"log"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// A program can decode the output of diff -o json.
func ExampleDiff() {
	var d result.Diff
	err := json.Unmarshal([]byte(`{"kind": "DiffReport", "summary": {"changed": 27}}`), &d)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(d.Summary.Changed, "proxies change")
	// Output: 27 proxies change
}
