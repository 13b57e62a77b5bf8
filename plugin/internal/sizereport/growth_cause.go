package sizereport

import (
	"cmp"

	"github.com/mesh-audit/mesh-audit/internal/advise/growth"
)

type growthCause struct {
	name  string
	bytes int64
}

// largestCause returns what moved the total furthest in its own direction, or the zero value.
func largestCause(r *growth.Report) (largest growthCause) {
	direction := int64(cmp.Compare(r.Bytes.Delta(), 0))
	consider := func(name string, bytes int64) {
		if direction*bytes > direction*largest.bytes {
			largest = growthCause{name, bytes}
		}
	}
	consider("the number of proxies", r.FromProxyCount)
	consider("shared or built-in configuration", r.Shared.Per(r.Proxies).Delta()*r.Proxies.After)

	var redistributed int64 // an edited Sidecar changes who receives many resources, and none of them is the cause
	resources := 0
	for i := range r.Resources {
		resource := &r.Resources[i]
		if followsProxyCount(resource, r.Proxies) {
			continue
		}
		consider(growthResourceName(resource), resource.Bytes.Delta())
		if hasSameSize(resource) && resource.Proxies.Delta() != 0 {
			redistributed += resource.Bytes.Delta()
			resources++
		}
	}
	switch {
	case direction*r.ScopedSidecars.Delta() < 0:
		consider("the number of proxies with a Sidecar resource", redistributed)
	case resources > 1:
		consider("a change in which proxies receive existing resources", redistributed)
	}
	return largest
}
