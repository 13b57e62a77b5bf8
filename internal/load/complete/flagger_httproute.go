package complete

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
)

// canaryHTTPRoute is the part of a Canary that determines its HTTPRoute. Mirrors and CORS policies are not read.
type canaryHTTPRoute struct {
	Spec struct {
		TargetRef load.Reference
		Analysis  struct{ Match []canaryMatch }
		Service   struct {
			Name        string
			Port        int32
			Hosts       []gatewayv1.Hostname
			GatewayRefs []gatewayv1.ParentReference
			Match       []canaryMatch
			Timeout     *gatewayv1.Duration
			Rewrite     *struct{ URI, Authority, Type string }
			Headers     struct{ Request, Response *headerOperations }
		}
	}
}

type stringMatch struct{ Exact, Prefix, Regex string }

type canaryMatch struct {
	URI, Method          stringMatch
	Headers, QueryParams map[string]stringMatch
}

type headerOperations struct {
	Set, Add map[string]string
	Remove   []string
}

type fields = map[string]any

// httpRouteOf returns the HTTPRoute that Flagger maintains between rollouts (flagger pkg/router/gateway_api.go).
func httpRouteOf(u *unstructured.Unstructured) ([]object, error) {
	var canary canaryHTTPRoute
	if err := load.Written(u, &canary); err != nil {
		return nil, err
	}
	service := &canary.Spec.Service
	name := cmp.Or(service.Name, canary.Spec.TargetRef.Name)
	matches, err := httpMatches(service.Match)
	audience, audienceErr := httpMatches(canary.Spec.Analysis.Match)
	if err := cmp.Or(err, audienceErr); err != nil {
		return nil, err
	}
	if len(matches) == 0 {
		matches = []fields{{"path": fields{"type": "PathPrefix", "value": "/"}}}
	}
	backends := []fields{
		{"name": name + "-primary", "port": service.Port, "weight": 100}, {"name": name + "-canary", "port": service.Port, "weight": 0},
	}
	rule := func(matches, backends []fields) fields {
		r := fields{"matches": matches, "backendRefs": backends, "filters": canary.filters()}
		if service.Timeout != nil {
			r["timeouts"] = fields{"request": service.Timeout}
		}
		return r
	}
	rules := []fields{rule(matches, backends)}
	if len(audience) > 0 { // an A/B test: only the selected requests can reach the canary
		var both []fields
		for _, selected := range audience {
			for _, match := range matches {
				both = append(both, maps.Clone(match))
				maps.Copy(both[len(both)-1], selected)
			}
		}
		rules = []fields{rule(both, backends), rule(matches, backends[:1])}
	}
	route := &gatewayv1.HTTPRoute{
		TypeMeta:   metav1.TypeMeta{APIVersion: gatewayv1.GroupVersion.String(), Kind: "HTTPRoute"},
		ObjectMeta: metav1.ObjectMeta{Namespace: u.GetNamespace(), Name: name},
	}
	text, err := json.Marshal(fields{"parentRefs": service.GatewayRefs, "hostnames": service.Hosts, "rules": rules})
	if err == nil {
		err = json.Unmarshal(text, &route.Spec)
	}
	gatewayapi.Default(route)
	return []object{route}, err
}

func (m stringMatch) typed() fields {
	switch {
	case m.Regex != "":
		return fields{"type": "RegularExpression", "value": m.Regex}
	case m.Exact != "":
		return fields{"type": "Exact", "value": m.Exact}
	}
	return fields{"type": "PathPrefix", "value": m.Prefix}
}

func httpMatches(list []canaryMatch) (out []fields, err error) {
	for _, m := range list {
		match := fields{}
		if m.URI != (stringMatch{}) {
			match["path"] = m.URI.typed()
		}
		if m.Method.Exact != "" {
			match["method"] = m.Method.Exact
		}
		for field, conditions := range map[string]map[string]stringMatch{"headers": m.Headers, "queryParams": m.QueryParams} {
			var named []fields
			for _, name := range slices.Sorted(maps.Keys(conditions)) {
				if conditions[name].Exact+conditions[name].Regex == "" {
					return nil, errors.New("with the Gateway API, headers and query parameters need an exact or regex match")
				}
				named = append(named, conditions[name].typed())
				named[len(named)-1]["name"], match[field] = name, named
			}
		}
		if len(match) > 0 {
			out = append(out, match)
		}
	}
	return out, nil
}

func (c *canaryHTTPRoute) filters() (filters []fields) {
	service := &c.Spec.Service
	if h := service.Headers.Request; h != nil {
		filters = append(filters, fields{"type": "RequestHeaderModifier", "requestHeaderModifier": h.modifier()})
	}
	if h := service.Headers.Response; h != nil {
		filters = append(filters, fields{"type": "ResponseHeaderModifier", "responseHeaderModifier": h.modifier()})
	}
	if service.Rewrite == nil {
		return filters
	}
	rewrite := fields{}
	if host := service.Rewrite.Authority; host != "" {
		rewrite["hostname"] = host
	}
	if uri := service.Rewrite.URI; uri != "" && service.Rewrite.Type == "ReplaceFullPath" {
		rewrite["path"] = fields{"type": "ReplaceFullPath", "replaceFullPath": uri}
	} else if uri != "" {
		rewrite["path"] = fields{"type": "ReplacePrefixMatch", "replacePrefixMatch": uri}
	}
	return append(filters, fields{"type": "URLRewrite", "urlRewrite": rewrite})
}

func (h *headerOperations) modifier() fields {
	pairs := func(headers map[string]string) (list []fields) {
		for _, name := range slices.Sorted(maps.Keys(headers)) {
			list = append(list, fields{"name": name, "value": headers[name]})
		}
		return list
	}
	return fields{"set": pairs(h.Set), "add": pairs(h.Add), "remove": h.Remove}
}
