package traffic

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// egressOnlyInputs returns the result of changesOnlyEgress by input ID.
func (s *Seen) egressOnlyInputs(inputs []result.Input) map[string]bool {
	byID := map[string]bool{}
	decided := map[result.Ref]bool{}
	for i := range inputs {
		ref := inputs[i].Ref()
		if ref.Kind == "Sidecar" { // All Sidecars of a namespace have the same result.
			ref = result.Ref{Kind: ref.Kind, Namespace: ref.Namespace, Cluster: ref.Cluster}
		}
		if _, known := decided[ref]; !known {
			decided[ref] = s.changesOnlyEgress(ref)
		}
		byID[inputs[i].ID] = decided[ref]
	}
	return byID
}

// changesOnlyEgress reports whether a changed resource only decides which hosts proxies import.
func (s *Seen) changesOnlyEgress(ref result.Ref) bool {
	if s.base.mesh == nil {
		return false
	}
	base, head := s.base.mesh.Snapshot.OfCluster(ref.Cluster), s.head.mesh.Snapshot.OfCluster(ref.Cluster)
	switch key := (snapshot.Key{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}); ref.Kind {
	case "Sidecar":
		return sameIngress(base, head, ref.Namespace)
	case "Service":
		before, after := snapshot.Find(base.Services, key), snapshot.Find(head.Services, key)
		return before != nil && after != nil && reflect.DeepEqual(before.Spec, after.Spec) && maps.Equal(before.Labels, after.Labels) &&
			maps.Equal(withoutExportTo(before.Annotations), withoutExportTo(after.Annotations))
	}
	return false
}

func withoutExportTo(annotations map[string]string) map[string]string {
	rest := maps.Clone(annotations)
	delete(rest, "networking.istio.io/exportTo")
	return rest
}

// sameIngress compares all Sidecars of a namespace, because a new one can replace the ingress listeners of another.
func sameIngress(base, head *snapshot.Snapshot, namespace string) bool {
	inbound := func(snap *snapshot.Snapshot) (specs []*networking.Sidecar) {
		for _, sidecar := range snap.Sidecars {
			if spec := sidecar.Spec; sidecar.Namespace == namespace && len(spec.GetIngress()) > 0 {
				specs = append(specs, &networking.Sidecar{WorkloadSelector: spec.GetWorkloadSelector(), Ingress: spec.GetIngress()})
			}
		}
		return specs
	}
	return slices.EqualFunc(inbound(base), inbound(head), func(a, b *networking.Sidecar) bool {
		return a.GetWorkloadSelector() != nil && proto.Equal(a, b)
	})
}

// importProbe predicts what the Sidecars of one mesh import for a client whose requests cannot be simulated.
type importProbe struct {
	examples map[string]*mesh.Proxy // a sidecar by namespace, which shows the revision; "" has any sidecar
	scopers  map[*mesh.View]*scope.Scoper
	labels   map[string]map[string]string // of pods, by "namespace/workload"
	gateways map[string]bool
	scopes   map[string][]*scope.Scope // by client
}

func newImportProbe(m *mesh.Mesh) *importProbe {
	p := &importProbe{
		examples: map[string]*mesh.Proxy{}, scopers: map[*mesh.View]*scope.Scoper{},
		labels: map[string]map[string]string{}, gateways: map[string]bool{}, scopes: map[string][]*scope.Scope{},
	}
	for i := range m.Snapshot.Pods {
		pod := &m.Snapshot.Pods[i]
		_, name := mesh.OwnerOf(pod)
		p.labels[pod.Namespace+"/"+name] = pod.Labels
	}
	for i := range m.Snapshot.Workloads {
		w := &m.Snapshot.Workloads[i]
		p.labels[w.Namespace+"/"+w.Name] = w.PodLabels
	}
	for _, view := range m.Views {
		p.scopers[view] = scope.NewScoper(view, scope.NewRecorder())
		for _, proxy := range view.Proxies {
			if proxy.Kind != mesh.SidecarProxy {
				p.gateways[workloadOf(proxy)] = true
			} else {
				p.examples[proxy.Namespace], p.examples[""] = proxy, cmp.Or(p.examples[""], proxy)
			}
		}
	}
	return p
}

// scopesOf returns the scopes that a client can have. One that no longer exists gets its namespace's default Sidecar,
// or that of the application whose name it extends, as web-v1 does.
func (p *importProbe) scopesOf(r *Record) []*scope.Scope {
	client := r.client()
	if p.scopes[client] != nil {
		return p.scopes[client]
	}
	candidates := []map[string]string{p.labels[client]}
	for end := len(client); p.labels[client] == nil && end > len(r.Namespace); end = strings.LastIndexByte(client[:end], '-') {
		candidates = append(candidates, p.labels[client[:end]], map[string]string{"app": client[len(r.Namespace)+1 : end]})
	}
	for _, labels := range candidates {
		proxy := *cmp.Or(p.examples[r.Namespace], p.examples[""])
		proxy.Namespace, proxy.Domain = r.Namespace, r.Namespace+".svc."+proxy.View.Domain
		proxy.Labels, proxy.Targets = mesh.LabelsOf(labels), nil
		p.scopes[client] = append(p.scopes[client], p.scopers[proxy.View].For(&proxy))
	}
	return p.scopes[client]
}

// mayLose reports whether the Sidecars of the head import less of a host for a record's client than those of the base do.
func (s *Seen) mayLose(base, head *importProbe, r *Record, host string) bool {
	if len(base.examples) == 0 || len(head.examples) == 0 || r.Namespace == "" || r.Workloads[0] == "" {
		return true
	}
	if s.sentBy(head.gateways, r) {
		return false
	}
	return !slices.EqualFunc(base.scopesOf(r), head.scopesOf(r), func(before, after *scope.Scope) bool {
		imported := importsOf(before, host)
		if len(imported) == 0 { // passthrough
			return proto.Equal(before.OutboundPolicy, after.OutboundPolicy)
		}
		return slices.Equal(imported, importsOf(after, host))
	})
}

// importsOf lists the ports and routes that each egress listener has for a host.
func importsOf(s *scope.Scope, host string) (imports []string) {
	for _, listener := range s.Egress {
		for _, svc := range listener.Services {
			if svc.Host == host {
				imports = append(imports, fmt.Sprint(svc.Namespace, svc.Ports))
			}
		}
		for _, vs := range listener.VirtualServices {
			if slices.ContainsFunc(vs.Spec.GetHosts(), func(pattern string) bool { return hostname.Overlap(pattern, host) }) {
				imports = append(imports, vs.Namespace+"/"+vs.Name)
			}
		}
	}
	return imports
}
