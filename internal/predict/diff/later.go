package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// later tells of which services a later change of endpoints goes to other
// proxies than before.
func (c *comparer) later() {
	about := map[string]bool{}
	for ch := range xdslist.WithCatalog(c.out.Changes) {
		if ch.Type == "cds" && (ch.Kind == result.Lost || ch.Kind == result.Gained) {
			if cl, ok := parseCluster(ch.Resource); ok && cl.direction == "outbound" {
				about[cl.host] = true
			}
		}
	}
	if len(about) == 0 {
		return
	}
	before, after := c.receivers(c.base), c.receivers(c.head)
	for host := range about {
		b, a := before[host], after[host]
		if b.proxies == a.proxies {
			continue
		}
		namespace := ""
		for _, s := range []*side{c.head, c.base} {
			if list := s.services[host]; namespace == "" && len(list) > 0 {
				namespace = list[0].Namespace
			}
		}
		c.out.Push.Later = append(c.out.Push.Later, result.LaterPush{Service: host, Namespace: namespace, Base: b.proxies, Head: a.proxies, Bytes: a.bytes})
	}
	slices.SortFunc(c.out.Push.Later, func(x, y result.LaterPush) int {
		return cmp.Or(cmp.Compare(max(y.Head-y.Base, y.Base-y.Head), max(x.Head-x.Base, x.Base-x.Head)), strings.Compare(x.Service, y.Service))
	})
}

// receiver is how many proxies have a service's clusters, and the bytes of its
// load assignments over all of them.
type receiver struct {
	proxies int
	bytes   int64
}

func (c *comparer) receivers(s *side) map[string]receiver {
	proxies := map[*scopeFacts]int{} // scopes without a Sidecar share their facts, or the base of them
	for i := range s.Groups {
		for f := c.clusterFacts(s.scopes[s.Groups[i].Scope]); f != nil; f = f.base {
			proxies[f] += s.Groups[i].Proxies
		}
	}
	out := map[string]receiver{}
	add := func(host string, facts *hostFacts, n int) {
		if facts == nil {
			return
		}
		sum := out[host]
		sum.proxies += n
		for _, r := range facts.eds {
			sum.bytes += r.Bytes * int64(n)
		}
		out[host] = sum
	}
	for f, n := range proxies {
		for host, facts := range f.hosts {
			add(host, facts, n)
			if f.base != nil {
				add(host, f.base.hosts[host], -n)
			}
		}
	}
	return out
}
