package change

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// sidecarImports finds the egress hosts that would give clients back a service. Lint finds such hosts too, but it tests only
// a limited number of fixes, and knows fewer kinds of clients.
type sidecarImports struct {
	edited  sets.Set[string]       // the IDs of the inputs that are Sidecars
	proxies map[string]*mesh.Proxy // of the head, by client name
	scopers map[*mesh.View]*scope.Scoper
}

// newSidecarImports accepts a nil comparison.
func newSidecarImports(d *result.Diff, comparison *reach.Comparison) *sidecarImports {
	x := &sidecarImports{edited: sets.New[string](), proxies: map[string]*mesh.Proxy{}, scopers: map[*mesh.View]*scope.Scoper{}}
	for i := range d.Inputs {
		if d.Inputs[i].Ref().Kind == "Sidecar" {
			x.edited.Insert(d.Inputs[i].ID)
		}
	}
	if comparison == nil || x.edited.Len() == 0 {
		return x
	}
	for _, client := range comparison.Clients {
		if client.Kind == reach.Workload && client.Pods[reach.Head].HasProxy() {
			x.proxies[client.Name()] = client.Pods[reach.Head].Proxy()
		}
	}
	return x
}

// mayFix reports whether an edited Sidecar makes a request fail or leave the mesh.
func (x *sidecarImports) mayFix(c *result.CallChange) bool {
	return (c.Fate == broken || c.Fate == passthrough) && x.edited.HasAny(c.Causes...)
}

// missing returns one fix for each egress listener that does not import the host of a request for one of the clients.
func (x *sidecarImports) missing(c *result.CallChange, clients []string) (fixes []result.Fix) {
	for _, name := range clients {
		lack, found := x.lackOf(c, name)
		if !found || lack.isExcluded {
			continue
		}
		svc, listener := lack.service, lack.listener
		host := svc.Host
		if snapshot.HasVariable(host) { // the real name is unknown
			host = "*"
		}
		fix := result.Fix{Object: lack.sidecar, YAML: yamltext.Sprintf("- %s", svc.Namespace+"/"+host)}
		if listener != nil {
			fix.Field = fmt.Sprintf("spec.egress[%d].hosts", listener.Index)
		} else { // all listeners are for other ports
			fix.Field = "spec.egress"
			fix.YAML = "- hosts:\n  " + fix.YAML
		}
		fix.Text = "to " + fix.Field
		fixes = lists.AppendNew(fixes, fix)
	}
	return fixes
}

// excludes reports whether the Sidecar of the example client, or that of another client, excludes the host of a request.
func (x *sidecarImports) excludes(c *result.CallChange, others []string) bool {
	example := c.From.Namespace + "/" + result.InCluster(cmp.Or(c.From.Workload, c.From.Name), c.From.Cluster)
	return slices.ContainsFunc(append([]string{example}, others...), func(client string) bool {
		lack, _ := x.lackOf(c, client)
		return lack.isExcluded
	})
}

// lackingImport is a service that the Sidecar of a client does not import.
type lackingImport struct {
	sidecar    result.Ref
	listener   *scope.EgressListener // nil if all listeners are for other ports
	service    *mesh.Service
	isExcluded bool
}

func (x *sidecarImports) lackOf(c *result.CallChange, client string) (lack lackingImport, found bool) {
	proxy := x.proxies[client]
	if proxy == nil {
		return lack, false
	}
	if x.scopers[proxy.View] == nil {
		x.scopers[proxy.View] = scope.NewScoper(proxy.View, scope.NewRecorder())
	}
	scoper := x.scopers[proxy.View]
	s := scoper.For(proxy)
	svc := serviceToImport(scoper, proxy, c)
	if s.Sidecar == nil || svc == nil {
		return lack, false
	}
	lack = lackingImport{sidecar: s.Sidecar.Ref(), listener: s.EgressFor(c.Call.Port, ""), service: svc}
	if lack.listener == nil {
		return lack, true
	}
	lack.isExcluded = scoper.Excludes(lack.listener, svc, proxy.Namespace)
	isImported := slices.ContainsFunc(lack.listener.Services, func(imported *scope.Service) bool { return imported.Host == svc.Host })
	return lack, lack.listener.Spec != nil && !isImported
}

// serviceToImport returns the service that a proxy needs for a request, or nil. Like istiod, it prefers the proxy's namespace.
// A service that is not exported to the proxy needs the import too.
func serviceToImport(scoper *scope.Scoper, proxy *mesh.Proxy, c *result.CallChange) (found *mesh.Service) {
	candidates := proxy.View.ServicesByHost(dependency.ServiceHost(c.Host))
	if backends := c.Before.AnsweredBy; len(candidates) == 0 && len(backends) == 1 && strings.HasPrefix(backends[0].Service, "*") {
		candidates = proxy.View.ServicesByHost(backends[0].Service)
	}
	for _, svc := range candidates {
		isBetter := found == nil || svc.Namespace == proxy.Namespace
		if isBetter && scoper.Visible(svc, proxy.Namespace) {
			found = svc
		}
	}
	if found == nil && len(candidates) > 0 {
		return candidates[0]
	}
	return found
}
