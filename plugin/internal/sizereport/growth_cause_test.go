package sizereport

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/growth"
)

func TestHeadlineNamesTheLargestCause(t *testing.T) {
	service := func(name string, size, receiversBefore, receiversAfter int64) growth.Resource {
		return growth.Resource{
			Object:  result.Ref{Kind: "Service", Namespace: "shop", Name: name},
			Bytes:   growth.Change{Before: size * receiversBefore, After: size * receiversAfter},
			Proxies: growth.Change{Before: receiversBefore, After: receiversAfter},
		}
	}
	for want, c := range map[string]struct {
		addedProxies, lostSidecars int64
		a, b                       growth.Resource
	}{
		"Service shop/b (+300 B)":                                {a: service("a", 10, 0, 10), b: service("b", 30, 0, 10)},
		"Service shop/a (-300 B)":                                {a: service("a", 30, 10, 0), b: service("b", 10, 0, 10)},
		"the number of proxies (+500 B)":                         {addedProxies: 5, a: service("a", 100, 10, 15), b: service("b", 10, 0, 15)},
		"the number of proxies with a Sidecar resource (+160 B)": {lostSidecars: 8, a: service("a", 10, 2, 10), b: service("b", 10, 2, 10)},
	} {
		r := &growth.Report{Resources: []growth.Resource{c.a, c.b}, ScopedSidecars: growth.Change{Before: c.lostSidecars}}
		r.Proxies = growth.Change{Before: 10, After: 10 + c.addedProxies}
		r.Bytes = growth.Change{Before: 1000, After: 1000 + c.a.Bytes.Delta() + c.b.Bytes.Delta()}
		r.FromProxyCount = 100 * c.addedProxies
		if got := growthVerdict(r, "old.snap").Text; !strings.HasSuffix(got, "The largest cause is "+want+".") {
			t.Errorf("got %q, want the cause %s", got, want)
		}
	}
}
