package cause

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func (s *site) ofVirtualService(c *result.Cause) (out []result.Fix) {
	bound := s.BoundGateways(s.Proxy)
	switch c.Field {
	case "spec.gateways":
		for _, name := range bound {
			out = append(out, result.Fix{Object: c.Object, Field: "spec.gateways", YAML: yamltext.Sprintf("- %s", name)})
		}
	case "spec.exportTo":
		item := yamltext.Sprintf("- %s", s.Proxy.Namespace)
		for _, vs := range s.Proxy.View.VirtualServices {
			if kept := s.withoutTypos(vs.Spec.GetExportTo()); vs.Ref() == c.Object && len(kept) < len(vs.Spec.GetExportTo()) {
				return s.replaceExportTo(c.Object, kept)
			}
			if vs.Ref() == c.Object && len(vs.Spec.GetExportTo()) == 0 { // the mesh's default no longer counts
				item = "- .\n" + item
			}
		}
		return []result.Fix{{Object: c.Object, Field: "spec.exportTo", YAML: item}}
	case "spec.http": // all routes have a match
		if svc := s.Service(s.Proxy, s.Host); svc != nil && svc.Port(s.Port) != nil {
			return []result.Fix{{Object: c.Object, Field: "spec.http",
				YAML: yamltext.Sprintf("- route: [{destination: {host: %s, port: {number: %d}}}]", svc.Host, s.Port)}}
		}
		return s.othersRoutes(c.Object)
	case "spec.hosts": // no server of the Gateway has them
		if c.Word == "host-shadowed" {
			return nil
		}
		for _, g := range s.Proxy.View.Gateways {
			if g.MadeOf != nil || !slices.Contains(bound, g.Namespace+"/"+g.Name) {
				continue
			}
			for i := range g.Spec.GetServers() {
				out = append(out, result.Fix{Object: g.Ref(), Field: fmt.Sprintf("spec.servers[%d].hosts", i),
					YAML: yamltext.Sprintf("- %s", c.Object.Namespace+"/"+strings.ToLower(s.Asked))})
			}
		}
	}
	return out
}

// othersRoutes are the routes of other VirtualServices for the name, which give way to
// the one that is taken.
func (s *site) othersRoutes(taken result.Ref) (out []result.Fix) {
	for _, vs := range s.Proxy.View.VirtualServices {
		covers := slices.ContainsFunc(vs.Spec.GetHosts(), func(h string) bool { return Covers(h, strings.ToLower(s.Asked)) })
		if vs.Ref() == taken || vs.MadeOf != nil || !covers {
			continue
		}
		for _, route := range vs.Spec.GetHttp() {
			if text, err := json.Marshal(route); err == nil {
				out = append(out, result.Fix{Object: taken, Field: "spec.http", YAML: "- " + string(text)})
			}
		}
	}
	return out
}

// ofRule gives the DestinationRule that is taken the subset that a route names: as
// another rule has it, or by the label that the endpoints have.
func (s *site) ofRule(c *result.Cause) []result.Fix {
	if c.Field != "spec.subsets" || s.Cluster.Subset == "" {
		return nil
	}
	var labels map[string]string
	for _, rule := range s.Proxy.View.DestinationRules {
		for _, subset := range rule.Spec.GetSubsets() {
			if subset.GetName() == s.Cluster.Subset && hostname.Overlap(rule.Spec.GetHost(), s.Cluster.Host) {
				return []result.Fix{{Object: c.Object, Field: "spec.subsets", YAML: SubsetText(s.Cluster.Subset, subset.GetLabels())}}
			}
		}
	}
	if svc := s.Service(s.Proxy, s.Cluster.Host); svc != nil {
		labels = SubsetLabels(s.Proxy.View, svc, s.Cluster.Port, s.Cluster.Subset)
	}
	if labels == nil {
		return nil
	}
	return []result.Fix{{Object: c.Object, Field: "spec.subsets", YAML: SubsetText(s.Cluster.Subset, labels)}}
}

// SubsetLabels is the label with which endpoints of a service have a subset's name; nil:
// none has.
func SubsetLabels(view *mesh.View, svc *mesh.Service, port int, subset string) map[string]string {
	for _, e := range view.EndpointsByPort(svc, port) {
		labels := e.Labels.Map()
		for _, name := range append([]string{"version"}, slices.Sorted(maps.Keys(labels))...) { // version by convention
			if labels[name] == subset {
				return map[string]string{name: subset}
			}
		}
	}
	return nil
}

// SubsetText is a subset as an item of a DestinationRule's list.
func SubsetText(name string, labels map[string]string) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, fmt.Sprintf("%s: %q", key, labels[key]))
	}
	if len(pairs) == 0 {
		return yamltext.Sprintf("- name: %s", name)
	}
	return "- {name: " + yamltext.String(name) + ", labels: {" + strings.Join(pairs, ", ") + "}}"
}

// moveRule puts a DestinationRule with the subset where istiod looks for it: in the
// namespace of the service, or else of the caller.
func (s *site) moveRule(svc *mesh.Service) (out []result.Fix) {
	for _, rule := range s.Proxy.View.DestinationRules {
		has := slices.ContainsFunc(rule.Spec.GetSubsets(), func(subset *networking.Subset) bool { return subset.GetName() == s.Cluster.Subset })
		if !has || rule.MadeOf != nil || !hostname.Overlap(rule.Spec.GetHost(), svc.Host) {
			continue
		}
		if len(rule.Spec.GetExportTo()) > 0 {
			out = append(out, result.Fix{Object: rule.Ref(), Field: "spec.exportTo", YAML: yamltext.Sprintf("- %s", s.Proxy.Namespace)})
		}
		for _, namespace := range []string{svc.Namespace, s.Proxy.Namespace} {
			if namespace != rule.Namespace && strings.Contains(rule.Spec.GetHost(), ".") {
				out = append(out, result.Fix{Object: rule.Ref(), Field: "metadata", YAML: yamltext.Sprintf("namespace: %s", namespace)})
			}
		}
	}
	return out
}

// NewRule is a DestinationRule with subsets of a service, by the label whose value a
// subset's name is.
func NewRule(view *mesh.View, svc *mesh.Service, port int, subsets ...string) result.Fix {
	var text strings.Builder
	text.WriteString(yamltext.Sprintf("apiVersion: networking.istio.io/v1\nkind: DestinationRule\n"+
		"metadata: {name: %s, namespace: %s}\nspec:\n  host: %s\n  subsets:",
		svc.ObjectName, svc.Namespace, svc.Host))
	for _, subset := range subsets {
		labels := SubsetLabels(view, svc, port, subset)
		if labels == nil {
			labels = map[string]string{"version": subset}
		}
		text.WriteString("\n  " + SubsetText(subset, labels))
	}
	return result.Fix{Object: result.Ref{Kind: "DestinationRule", Namespace: svc.Namespace, Name: svc.ObjectName}, YAML: text.String(), Text: "a new object"}
}

// redirectTo makes routes that lead to a service's missing port lead to the one that
// it has, and those to an alias to what it stands for.
func (s *site) redirectTo(svc *mesh.Service) (out []result.Fix) {
	add := func(of *snapshot.Config[*networking.VirtualService], field string, d *networking.Destination) {
		host := d.GetHost()
		if !strings.Contains(host, ".") {
			host = s.Proxy.View.KubernetesHost(host, of.Namespace)
		}
		switch {
		case host != svc.Host:
		case svc.Resolution == mesh.Alias:
			out = append(out, result.Fix{Object: of.Ref(), Field: field,
				YAML: yamltext.Sprintf("host: %s", strings.TrimSuffix(svc.ExternalName, "."))})
		default:
			for _, port := range svc.Ports {
				if port.Number != s.Cluster.Port && (svc.Kubernetes || (port.Number == 443) == (s.Cluster.Port == 443)) { // outside, TLS is no accident
					out = append(out, result.Fix{Object: of.Ref(), Field: field + ".port", YAML: fmt.Sprintf("number: %d", port.Number)})
				}
			}
		}
	}
	for i := range s.Proxy.View.Home.Snapshot.VirtualServices {
		vs := &s.Proxy.View.Home.Snapshot.VirtualServices[i]
		for j, http := range vs.Spec.GetHttp() {
			for k, route := range http.GetRoute() {
				add(vs, fmt.Sprintf("spec.http[%d].route[%d].destination", j, k), route.GetDestination())
			}
		}
	}
	return append(out, s.backendPorts(svc)...)
}

// withoutTypos drops the exportTo entries that name no namespace and look like a misspelling of the proxy's.
func (s *site) withoutTypos(exportTo []string) []string {
	return slices.DeleteFunc(slices.Clone(exportTo), func(name string) bool {
		return len(name) > 1 && s.Proxy.View.Namespaces[name] == nil && snapshot.Nearly(name, s.Proxy.Namespace)
	})
}

func (s *site) replaceExportTo(object result.Ref, kept []string) []result.Fix {
	return []result.Fix{{Object: object, Field: "spec", YAML: `exportTo: ["` + strings.Join(append(kept, s.Proxy.Namespace), `", "`) + `"]`}}
}
