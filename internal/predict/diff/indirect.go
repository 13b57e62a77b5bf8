package diff

import (
	"encoding/json"
	"slices"
	"strings"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// addIndirectInputs adds the edits that no digest of a written resource covers.
func (c *comparer) addIndirectInputs(differences []*difference) {
	if !slices.ContainsFunc(c.out.Inputs, func(in result.Input) bool { return in.Text != "" || in.Ref().Kind == "Namespace" }) {
		for _, d := range differences { // those inputs also change what istiod generates
			if d.manifest.kind != gatewayKind || d.Change != "changed" {
				continue
			}
			in := d.Input
			in.Parameters = c.parametersOf(&in)
			if in.Parameters.Name != "" {
				c.addObjects([]result.Input{in})
			}
		}
	}
	for i := range c.head.Proxies {
		// An annotation or the installation sets a sidecar's limit.
		if p := &c.head.Proxies[i]; p.Kind != result.Sidecar && p.Memory.LimitBytes > 0 && p.Memory.PeakBytes > p.Memory.LimitBytes {
			c.addMemoryLimit(p)
		}
	}
}

// addMemoryLimit adds the workload of a proxy whose memory limit changed.
func (c *comparer) addMemoryLimit(p *result.Proxy) {
	_, name, _ := strings.Cut(p.Workload, "/")
	for _, kind := range []string{"DaemonSet", "Deployment"} {
		o := object{kind, p.Namespace, name, c.head.Mesh.RemoteName(p.Cluster)}
		was, is := c.base.object(o), c.head.object(o)
		at, listed := c.inputs.byObject[o]
		if listed && !effect.OnlyReplacesPods(&c.out.Inputs[at]) || was == nil || is == nil {
			continue
		}
		i := slices.IndexFunc(c.base.Proxies, func(old result.Proxy) bool {
			return workloadOf(c.base.Audit, &old) == workloadOf(c.head.Audit, p)
		})
		if i < 0 || c.base.Proxies[i].Memory.LimitBytes == p.Memory.LimitBytes {
			continue
		}
		field := result.FieldChange{Path: "resources.limits.memory", After: textui.Memory(p.Memory.LimitBytes)}
		if limit := c.base.Proxies[i].Memory.LimitBytes; limit > 0 {
			field.Before = textui.Memory(limit)
		}
		if listed {
			c.out.Inputs[at].Fields = []result.FieldChange{field}
			continue
		}
		in := result.Input{Kind: result.InputObject, Change: "changed", Base: was.Ref, Head: is.Ref, Fields: []result.FieldChange{field}}
		in.Parameters = c.parametersOf(&in)
		c.addObjects([]result.Input{in})
	}
}

// parametersOf returns the ConfigMap that patches the generated Deployment or Service of an unchanged Gateway, or the zero Ref.
// Completion gives a patched resource the location of that ConfigMap.
func (c *comparer) parametersOf(in *result.Input) result.Ref {
	var content struct {
		Labels map[string]string
		Spec   struct {
			Infrastructure gatewayv1.GatewayInfrastructure
		}
	}
	generated := c.head.object(objectOf(in.Head))
	if in.Change != "changed" || !generated.Assumed || json.Unmarshal(generated.Content, &content) != nil {
		return result.Ref{}
	}
	o := object{gatewayKind, in.Head.Namespace, content.Labels["gateway.networking.k8s.io/gateway-name"], in.Head.Cluster}
	gateway := c.head.object(o)
	if _, edited := c.inputs.byObject[o]; edited || gateway == nil || gateway.Source == generated.Source ||
		json.Unmarshal(gateway.Content, &content) != nil || content.Spec.Infrastructure.ParametersRef == nil {
		return result.Ref{}
	}
	ref := in.Head
	ref.Kind, ref.Name = "ConfigMap", content.Spec.Infrastructure.ParametersRef.Name
	return ref
}
