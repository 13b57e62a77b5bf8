package htmlreport_test

import (
	"fmt"
	"log"
	"strings"

	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// A page escapes its text.
func ExamplePage_Write() {
	page := htmlreport.Page{Command: "diff", Verdict: htmlreport.Message{Text: "<b> is text"}}
	var html strings.Builder
	err := page.Write(&html)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Contains(html.String(), "&lt;b&gt; is text"))
	// Output: true
}
