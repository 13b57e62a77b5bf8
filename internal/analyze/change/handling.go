package change

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	extensions "istio.io/api/extensions/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// checkHandling reports a request that still reaches its backend, but in a form that the server or a browser may not accept.
func (c *classifier) checkHandling(v *verdict) {
	v.checkInboundCapture()
	before, after, changed := reach.ChangedHandling(&v.Before, &v.After)
	if !changed || v.category == broken || v.category == uncertain {
		return
	}
	if before.FailClosed && !after.FailClosed && v.lostProtection == "" {
		v.category, v.lostProtection = cmp.Or(v.category, fixed), "requests are now allowed while the external authorizer is down (failOpen)"
	}
	if text := cmp.Or(v.changedTLS(before, after), c.lostOrigin(v, before)); text != "" {
		v.category, v.after = uncertain, &result.Outcome{Fate: dataplane.Unknown.String(), Share: 1, Text: "depends on whether " + text}
	}
}

// changedTLS returns what a server port must accept now, or "". Few servers accept both TLS and plaintext on one port.
// TLS to a port such as 8443 is assumed to be a repair, and so is new TLS origination on a TCP port.
func (v *verdict) changedTLS(before, after dataplane.Handling) string {
	switch {
	case before.Port != after.Port:
	case before.ClientCertificate && !after.ClientCertificate && after.TLS:
		return fmt.Sprintf("the server on port %d accepts TLS without a client certificate (the proxy no longer sends one)", after.Port)
	case before.TLS && !after.TLS:
		return fmt.Sprintf("the server on port %d accepts plaintext instead of TLS", after.Port)
	case !v.Request.Scheme.IsHTTP():
	case !before.TLS && after.TLS && after.Port%1000 != 443:
		return fmt.Sprintf("the server on port %d accepts TLS instead of plaintext", after.Port)
	}
	return ""
}

// lostOrigin describes an origin that only the base's CORS policy allows, or returns "". Browsers are always external clients.
func (c *classifier) lostOrigin(v *verdict, before dataplane.Handling) string {
	if !v.Request.Source.External {
		return ""
	}
	allows := func(side int, origin string) (allowed bool) {
		r := v.Client.Request(v.Request, side)
		r.Header = http.Header{}
		maps.Copy(r.Header, v.Request.Header)
		r.Header.Set("Origin", origin)
		if s, ok := trace(c.Networks[side], r); ok {
			for step := range s.Worst.Proxies() {
				allowed = allowed || step.Envoy.Effects.CORS != nil && step.Envoy.Effects.CORS.Allowed
			}
		}
		return allowed
	}
	for _, sample := range c.Networks[reach.Base].Analyzer.CORSOrigins(before.CORSPolicy) {
		origin := routespec.BrowserOrigin(sample)
		if allows(reach.Base, origin) && !allows(reach.Head, origin) {
			return "the application sets CORS headers itself (the route's CORS policy no longer allows origin " + origin + ")"
		}
	}
	return ""
}

// checkRemovedFilters handles unmodeled filters that no longer see a request.
func (c *classifier) checkRemovedFilters(v *verdict) {
	if v.category == broken || v.lostProtection != "" || v.After.AlwaysFails() || v.After.Worst.Last().Hop != dataplane.Container {
		return
	}
	replaced := len(newFilters(&v.Before, &v.After)) > 0
	for _, name := range newFilters(&v.After, &v.Before) {
		if protection := c.authFilter(name); protection != "" && !replaced {
			v.category, v.lostProtection = cmp.Or(v.category, fixed), protection+" no longer applies"
		} else {
			c.gaps.Add(result.Gap{Kind: result.Assumed, Text: "some requests no longer pass through Envoy filter " + name +
				". The filter is not simulated, and is assumed not to control access"})
		}
	}
}

// noteRateLimits records the new limits on a request that already worked.
func (c *classifier) noteRateLimits(v *verdict) {
	for _, limit := range v.After.Limits {
		warning := result.Warning{Text: "A new rate limit applies. Check that traffic stays below " + limit + "."}
		if !slices.Contains(v.Before.Limits, limit) && !v.Before.AlwaysFails() && !slices.Contains(c.warnings, warning) {
			c.warnings = append(c.warnings, warning)
		}
	}
}

// authFilter describes a filter of the base mesh that authenticates or authorizes requests. It returns "" for other filters.
func (c *classifier) authFilter(name string) string {
	if slices.Contains([]string{"oauth2", "basic_auth", "api_key_auth"}, name[strings.LastIndexByte(name, '.')+1:]) {
		return "authentication filter " + name
	}
	resource, _, _ := strings.Cut(name[strings.LastIndexByte(name, '/')+1:], "~")
	for _, view := range c.Networks[reach.Base].Mesh.Views {
		for _, plugin := range view.Policies.WasmPlugins {
			phase := plugin.Spec.GetPhase()
			if resource == plugin.Namespace+"."+plugin.Name && (phase == extensions.PluginPhase_AUTHN || phase == extensions.PluginPhase_AUTHZ) {
				return fmt.Sprintf("%s %s/%s (phase %s)", mesh.PluginKind(plugin), plugin.Namespace, plugin.Name, phase)
			}
		}
	}
	return ""
}
