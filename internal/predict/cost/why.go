package cost

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// facts explain the size of an account.
type facts struct {
	proxies, sidecars        int
	count                    int // the most routes in a virtual host, or the most copies in an xDS resource
	hosts, ports, endpoints  int
	subsetCount, unusedCount int
	headless, sniffed        bool
	isPlaceholder            bool
}

func (f *facts) addProxies(kind string, n int) {
	if f.proxies += n; kind == result.Sidecar {
		f.sidecars += n
	}
}

func (f *facts) addService(s *result.Service, m *mesh.Mesh) {
	f.hosts++
	f.proxies, f.endpoints, f.headless = max(f.proxies, s.Proxies), f.endpoints+s.Addresses, s.Headless && s.Ref.Kind == "Service"
	if object := snapshot.Find(m.Snapshot.In(s.Ref.Cluster).Services, inventory.KeyOf(s.Ref)); object != nil {
		f.isPlaceholder = s.Ref.Kind == "Service" && object.Placeholder()
	}
	for _, view := range m.Views {
		if svc := view.Service(s.Host, s.Namespace); svc != nil {
			f.ports = max(f.ports, len(svc.Ports))
			for _, port := range svc.Ports {
				f.sniffed = f.sniffed || port.Protocol.IsAuto()
			}
		}
	}
}

// describe merges accounts of one kind. The first one is the largest.
func describe(withReceivers bool, accounts ...*account) result.ResourceCost {
	f, routes, upTo := accounts[0].facts, accounts[0].count, ""
	out := result.ResourceCost{Object: accounts[0].object, Total: totalOf(accounts)}
	namespaces := map[string]bool{out.Object.Namespace: true}
	for _, a := range accounts[1:] {
		if namespaces[a.object.Namespace] = true; len(namespaces) > 1 {
			out.Namespaces = len(namespaces)
		}
		if out.Merged = len(accounts); a.proxies != f.proxies {
			upTo = "up to "
		}
		f = facts{
			proxies: max(f.proxies, a.proxies), sidecars: max(f.sidecars, a.sidecars), count: max(f.count, a.count),
			hosts: f.hosts + a.hosts, ports: f.ports + a.ports, endpoints: f.endpoints + a.endpoints,
			subsetCount: f.subsetCount + a.subsetCount, unusedCount: f.unusedCount + a.unusedCount,
			headless: f.headless && a.headless, sniffed: f.sniffed && a.sniffed,
		}
		routes += a.count
	}
	for _, a := range accounts {
		if a.isPlaceholder {
			out.Assumed++
		}
	}
	var parts []string
	add := func(applies bool, text string) {
		if applies {
			parts = append(parts, text)
		}
	}
	receivers := textui.Count(f.proxies, "proxy", "proxies")
	hasPlainCount := upTo == ""
	switch kind := out.Object.Kind; {
	case kind == "Service" || kind == "ServiceEntry":
		add(f.headless, "headless")
		add(f.hosts > len(accounts), textui.Number(f.hosts)+" hosts")
		add(f.ports > len(accounts), textui.Number(f.ports)+" ports")
		add(f.sniffed, "undeclared protocol")
		add(f.endpoints > 0 || kind == "Service", textui.Count(f.endpoints, "endpoint", "endpoints"))
	case kind == "DestinationRule":
		add(f.subsetCount == 0, "traffic policy for "+textui.Count(max(len(accounts), len(accounts[0].joint)), "service", "services"))
	case kind == "VirtualService" || kind == "Ingress" || strings.HasSuffix(kind, "Route"):
		add(true, textui.Count(routes, "route", "routes"))
		if kind == "VirtualService" && f.sidecars > 0 {
			receivers = textui.Count(f.sidecars, "sidecar", "sidecars") + " because gateways is unset or includes mesh"
			hasPlainCount = false
		}
	case kind == "EnvoyFilter":
		add(true, "copied into every match")
	case kind == "AuthorizationPolicy" || kind == "RequestAuthentication":
		add(f.count > 0, "copied into "+textui.Count(f.count, "filter chain", "filter chains"))
	default:
		add(routes > 0, textui.Count(routes, "filter chain", "filter chains"))
	}
	if subsets := textui.Count(f.subsetCount, "subset", "subsets"); f.unusedCount > 0 {
		add(true, textui.Number(f.unusedCount)+" of "+subsets+" without a route")
	} else {
		add(f.subsetCount > 0, subsets)
	}
	if hasPlainCount {
		out.ShortWhy = strings.Join(parts, ", ")
	}
	sent := "sent to " + upTo + receivers
	if out.Merged > 0 {
		sent = "each " + sent
	}
	add(withReceivers || len(parts) == 0, sent)
	out.Proxies, out.Why = f.proxies, strings.Join(parts, ", ")
	return out
}
