package capacity

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// outsiders are the Services of which no pod has a proxy, and what each connection
// gets for them on average. Istiod sends their endpoints to all who see them, each
// time that one comes or goes.
type outsiders struct {
	services     []string // "namespace/name"
	names, bytes float64
}

func outsidersOf(snap *snapshot.Snapshot, a *result.Audit) *outsiders {
	out := &outsiders{}
	all := float64(max(len(a.Proxies), 1))
	proxied := map[string][]labels.Labels{} // labels of pods with a proxy or in ambient mode, by namespace
	for i := range snap.Pods {
		if p := &snap.Pods[i]; p.Proxy != nil || mesh.IsAmbient(p) {
			proxied[p.Namespace] = append(proxied[p.Namespace], labels.Set(p.Labels))
		}
	}
	system := map[string]bool{} // istiod's namespaces, where its own service may not be known as such
	for _, c := range a.Mesh.ControlPlanes {
		system[c.Namespace] = true
	}
	for i := range a.Services {
		s := &a.Services[i]
		api := s.Ref.Namespace == "default" && s.Ref.Name == "kubernetes"
		if s.Ref.Kind != "Service" || s.MTLS != "" || system[s.Ref.Namespace] || api || s.Addresses == 0 || s.Proxies == 0 {
			continue
		}
		found := snapshot.Find(snap.Services, snapshot.Key{Kind: "Service", Namespace: s.Ref.Namespace, Name: s.Ref.Name})
		if found == nil || slices.ContainsFunc(proxied[found.Namespace], labels.SelectorFromSet(found.Spec.Selector).Matches) {
			continue
		}
		out.services = append(out.services, s.Ref.Namespace+"/"+s.Ref.Name)
		out.bytes += float64(s.Total) / all
		out.names += float64(len(found.Spec.Ports)*s.Proxies) / all
	}
	return out
}

// most is how many Services are named.
const most = 3

func (o *outsiders) text() string {
	if len(o.services) == 1 {
		return "Export Service " + o.services[0] + " only to its own namespace"
	}
	return fmt.Sprintf("Export %d Services only to their own namespaces (their pods have no sidecar)", len(o.services))
}

func (o *outsiders) needs() string {
	named := strings.Join(o.services[:min(most, len(o.services))], ", ")
	if len(o.services) > most {
		named += fmt.Sprintf(" and %d more", len(o.services)-most)
	}
	return fmt.Sprintf("istiod pushes endpoint changes for %s to proxies in other namespaces. If those proxies do not need these "+
		"endpoints, set the Service annotation networking.istio.io/exportTo to \".\"", named)
}
