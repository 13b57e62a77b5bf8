package explain

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// sighting says whether the ways of a call have what was seen: in the caller's log, or
// in that of a proxy on the way. nil: nothing was seen.
func sighting(saw string, ends []follow.End) *result.Sighting {
	if saw == "" {
		return nil
	}
	page := LookUp(saw)
	out := &result.Sighting{Code: strings.ToUpper(saw)}
	has := func(o *calls.Outcome) bool {
		return page != nil && (o.Flag == page.Name || strconv.Itoa(o.Status) == page.Name)
	}
	for i := range ends {
		e := &ends[i]
		for j := range e.Rounds {
			if r := &e.Rounds[j]; !out.Explained && has(&r.Branch.Outcome) {
				out.Explained, out.Text = true, "the mesh configuration causes this response, which appears in the access log of "+nameOf(r.Proxy)
			}
		}
		if has(&e.Outcome) {
			out.Explained, out.Text = true, "the mesh configuration causes this response"
			if e.Share < 0.9995 {
				out.Text += fmt.Sprintf(" for %.3g%% of requests", e.Share*100)
			}
			return out
		}
	}
	if !out.Explained {
		out.Text = "the configuration alone does not explain this response"
		if page != nil && page.Runtime != "" {
			out.Text += ". Possible cause at run time: " + page.Runtime
		}
	}
	return out
}
