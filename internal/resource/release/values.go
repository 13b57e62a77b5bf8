package release

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// RouteHosts returns the hosts of the routes that the values attach to a gateway. A route without literal hosts contributes "*".
func (r *Release) RouteHosts() (hosts []string) {
	walk(r.Values, func(fields map[string]any) {
		gateways, _ := fields["gateways"].([]any)
		parents, _ := fields["parentRefs"].([]any)
		if len(gateways)+len(parents) == 0 {
			return
		}
		own := slices.Concat(texts(fields["hostnames"]), texts(fields["hosts"]), texts(fields["hostname"]), texts(fields["host"]))
		if len(own) == 0 || strings.Contains(strings.Join(own, ""), "{{") {
			own = []string{"*"}
		}
		for _, host := range own {
			hosts = append(hosts, MaskHost(host))
		}
	})
	return hosts
}

// MaskHost masks the credentials in the value of a host, which can be a URL with or without its scheme.
func MaskHost(host string) string {
	if strings.Contains(host, "://") {
		return credential.MaskURLs(host)
	}
	return strings.TrimPrefix(credential.MaskURLs("://"+host), "://")
}

// IngressValues returns the values named "ingress", at any depth.
func (r *Release) IngressValues() (values []any) {
	walk(r.Values, func(fields map[string]any) { values = append(values, fields["ingress"]) })
	return values
}

// Namespaces returns the target namespace and the namespaces in which the values tell the release to create resources.
func (r *Release) Namespaces() []string {
	names := []string{r.Namespace}
	walk(r.Values, func(fields map[string]any) {
		for _, key := range []string{"namespace", "namespaceOverride", "targetNamespace"} {
			names = append(names, texts(fields[key])...)
		}
	})
	slices.Sort(names[1:])
	return slices.Compact(names)
}

// walk visits the mappings of Helm values, except those that are disabled or refer to other resources.
func walk(value any, visit func(map[string]any)) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			walk(item, visit)
		}
	case map[string]any:
		if v["enabled"] == false {
			return
		}
		visit(v)
		for key, child := range v {
			if !strings.HasSuffix(strings.TrimSuffix(key, "s"), "Ref") {
				walk(child, visit)
			}
		}
	}
}

// texts returns the nonempty strings of a value or list.
func texts(value any) (out []string) {
	items, _ := value.([]any)
	for _, item := range append(slices.Clip(items), value) {
		if text, _ := item.(string); text != "" {
			out = append(out, text)
		}
	}
	return out
}

// MayBeIstio reports whether the release might install a part of Istio. The image tag then selects the Istio version.
func (r *Release) MayBeIstio() bool {
	return strings.Contains(r.Repository+r.Chart+r.Name, "istio") || slices.Contains([]string{"gateway", "ztunnel", "cni"}, r.Chart)
}

// HidesPods reports whether a chart probably runs pods that are not in the input.
func (r *Release) HidesPods() bool {
	return !r.Rendered && r.Chart != "" && (!r.Partial || r.OmitsBackends)
}
