package dataplane

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/types/known/structpb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// newCallout returns a callout about which only the cluster is known.
func newCallout(cluster string, source result.Ref, field string) *Callout {
	to := backendOf(cluster)
	return &Callout{Cluster: cluster, Host: to.Host, Port: to.Port, Source: source, Field: field, Role: "upstream", Effect: UnknownEffect}
}

// jwksCallouts returns the hosts from which Envoy fetches keys with PILOT_JWT_ENABLE_REMOTE_JWKS.
func jwksCallouts(view *mesh.View) (list []declaredCallout) {
	for _, policy := range cmp.Or(view.Policies, &mesh.Policies{}).RequestAuthentications {
		for i, rule := range policy.Spec.GetJwtRules() {
			cluster, remote := filter.JWKSCluster(view, rule.GetJwksUri())
			if !remote {
				continue
			}
			c := newCallout(cluster, policy.Ref(), fmt.Sprintf("spec.jwtRules[%d].jwksUri", i))
			c.Role = "JWKS host"
			c.Effect = TokensRejected
			list = append(list, declaredCallout{Callout: c, policy: policy.Spec})
		}
	}
	return list
}

func pluginCallouts(view *mesh.View) (list []declaredCallout) {
	for _, plugin := range cmp.Or(view.Policies, &mesh.Policies{}).WasmPlugins {
		field := "spec.pluginConfig"
		refs := clusterReferences(plugin.Spec.GetPluginConfig().AsMap(), clusterReference{})
		if script := view.Policies.Script(plugin); script != "" {
			field = "spec.lua.inlineCode"
			refs = clusterReferences(script, clusterReference{typeURL: "envoy.extensions.filters.http.lua.v3.Lua"})
		} else if plugin.Kind == trafficextension.Kind {
			field = "spec.wasm.pluginConfig"
		}
		for _, ref := range refs {
			list = append(list, declaredCallout{Callout: newCallout(ref.cluster, plugin.Ref(), field), policy: plugin.Spec})
		}
	}
	return list
}

func patchCallouts(view *mesh.View) (list []declaredCallout) {
	for _, f := range view.EnvoyFilters {
		for i, p := range f.Spec.GetConfigPatches() {
			value := p.GetPatch().GetValue().AsMap()
			if p.GetApplyTo() == networking.EnvoyFilter_CLUSTER { // these fields have the cluster's own name
				maps.DeleteFunc(value, func(key string, _ any) bool {
					return slices.Contains([]string{"name", "altstatname", "loadassignment", "edsclusterconfig"}, normalizedKey(key))
				})
			}
			seen := map[string]bool{}
			for _, ref := range clusterReferences(value, clusterReference{}) {
				if seen[ref.cluster] {
					continue
				}
				seen[ref.cluster] = true
				c := newCallout(ref.cluster, f.Ref(), fmt.Sprintf("spec.configPatches[%d].patch.value", i))
				ref.describe(c)
				c.Dormant = ref.isDormant(view)
				list = append(list, declaredCallout{c, scope.EnvoyFilterPolicy{EnvoyFilter: f.Spec}, p.GetMatch().GetContext()})
			}
		}
	}
	return list
}

// settings are the fields of a JSON object, by their normalizedKey.
type settings map[string]any

// normalizedKey is equal for both spellings of a protobuf field, such as cluster_name and clusterName.
func normalizedKey(key string) string { return strings.ToLower(strings.ReplaceAll(key, "_", "")) }

func settingsOf(value any) settings {
	object, _ := value.(map[string]any)
	s := make(settings, len(object))
	for key, field := range object {
		s[normalizedKey(key)] = field
	}
	return s
}

// text returns a scalar field, or "" if it is not set.
func (s settings) text(key string) string {
	if s[key] == nil {
		return ""
	}
	return fmt.Sprint(s[key])
}

// clusterReference is the name of a cluster in a patch, with the innermost extension that contains it.
type clusterReference struct {
	cluster       string
	path          string // the normalized keys from the root of the patch, each after a dot
	name, typeURL string
	config        settings
	disabled      bool
}

var (
	outboundCluster = regexp.MustCompile(`outbound\|[0-9]+\|[\w-]*\|[\w.*-]*\w`)
	luaCall         = regexp.MustCompile(`httpCall\(\s*["']([\w.-]+)["']\s*,`)
	luaComment      = regexp.MustCompile(`(?ms)--\[\[.*?\]\]|(^|\s)--[^\n]*`)
	clusterField    = regexp.MustCompile(`(\.envoygrpc\.clustername|(uri|endpoint)\.cluster|\.collectorcluster)$`)
)

// OutboundClustersIn returns the clusters of services that the value of a patch refers to.
func OutboundClustersIn(value *structpb.Struct) (names []string) {
	for _, ref := range clusterReferences(value.AsMap(), clusterReference{}) {
		if backendOf(ref.cluster).Host != "" {
			names = append(names, ref.cluster)
		}
	}
	return names
}

// clusterReferences finds the clusters that a JSON value names.
func clusterReferences(value any, at clusterReference) (list []clusterReference) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			list = append(list, clusterReferences(item, at)...)
		}
	case map[string]any:
		fields := settingsOf(value)
		switch {
		case fields["typedconfig"] != nil:
			at.name = fields.text("name")
			at.disabled = fields.text("disabled") == "true"
		case fields["typeurl"] != nil: // a TypedStruct
			at.typeURL = fields.text("typeurl")
			at.config = settingsOf(fields["value"])
		case fields["@type"] != nil:
			at.typeURL = fields.text("@type")
			at.config = fields
		}
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			inner := at
			inner.path += "." + key
			list = append(list, clusterReferences(fields[key], inner)...)
		}
	case string:
		for _, at.cluster = range at.clustersIn(value) {
			list = append(list, at)
		}
	}
	return list
}

func (r *clusterReference) clustersIn(text string) (names []string) {
	switch {
	case r.directTarget(text).Host != "", clusterField.MatchString(r.path):
		return []string{text}
	case strings.HasSuffix(r.path, ".statprefix"), strings.HasSuffix(r.path, ".authority"):
		return nil
	case r.isIn(".lua."):
		text = luaComment.ReplaceAllString(text, "")
		for _, call := range luaCall.FindAllStringSubmatch(text, -1) {
			names = append(names, call[1])
		}
	}
	return append(names, outboundCluster.FindAllString(text, -1)...)
}

func (r *clusterReference) isIn(extension string) bool { return strings.Contains(r.typeURL, extension) }

// directTarget returns the host and port in the target_uri of a google_grpc service, or zero for any other field or target.
func (r *clusterReference) directTarget(text string) Backend {
	if !strings.HasSuffix(r.path, ".googlegrpc.targeturi") {
		return Backend{}
	}
	host, portText, _ := strings.Cut(strings.TrimPrefix(text, "dns:///"), ":")
	port, _ := strconv.Atoi(portText)
	if port == 0 || host == "localhost" || literalAddress(host).IsValid() {
		return Backend{}
	}
	return Backend{Host: host, Port: port}
}

// isDormant reports whether a filter needs a route's settings, which no patch adds.
func (r *clusterReference) isDormant(view *mesh.View) bool {
	isSet := func(key string) bool {
		sets := func(p *networking.EnvoyFilter_EnvoyConfigObjectPatch) bool {
			return hasKey(p.GetPatch().GetValue().AsMap(), key)
		}
		return slices.ContainsFunc(view.EnvoyFilters, func(f *snapshot.EnvoyFilter) bool {
			return slices.ContainsFunc(f.Spec.GetConfigPatches(), sets)
		})
	}
	return r.disabled && !isSet(normalizedKey(r.name)) || r.isIn(".http.ratelimit.") && !isSet("ratelimits")
}

// hasKey searches a JSON value for a normalized key, at any depth.
func hasKey(value any, key string) bool {
	children, _ := value.([]any)
	fields := settingsOf(value)
	children = slices.AppendSeq(slices.Clip(children), maps.Values(fields))
	return fields[key] != nil || slices.ContainsFunc(children, func(child any) bool { return hasKey(child, key) })
}

// describe sets what the extension does without its cluster. The defaults are those of Envoy's API reference.
func (r *clusterReference) describe(c *Callout) {
	set := func(role string, effect CalloutEffect) {
		c.Role = role
		c.Effect = effect
	}
	failsIf := map[bool]CalloutEffect{true: RequestsFail, false: CheckSkipped}
	allowsFailure := r.config.text("failuremodeallow") == "true"
	switch {
	case strings.HasSuffix(r.typeURL, "PerRoute") && !r.isIn(".lua."): // the filter itself has the failure mode
	case r.isIn(".ratelimit."):
		set("rate limit service", failsIf[r.config.text("failuremodedeny") == "true"])
	case r.isIn(".ext_authz."):
		set("authorization service", failsIf[!allowsFailure])
	case r.isIn(".ext_proc."):
		set("external processor", failsIf[!allowsFailure])
	case r.isIn(".jwt_authn."):
		set("JWKS host", TokensRejected)
	case r.isIn(".oauth2."):
		set("OAuth token endpoint", RequestsFail)
	case r.isIn(".lua."):
		set("Lua upstream", ScriptAborted)
	case r.isIn(".ZipkinConfig"), r.isIn(".DatadogConfig"):
		set("trace collector", ListenersRejected)
	case r.isIn(".access_loggers."), r.isIn(".trace."):
		set("telemetry collector", TelemetryLost)
	case strings.Contains(r.path, ".requestmirrorpolicies."):
		set("mirror", MirrorLost)
	case r.isIn(".tcp_proxy."), strings.Contains(r.path, ".route."):
		set("route destination", RequestsFail)
	}
	if strings.Contains(r.path, ".envoygrpc.") {
		c.scheme = GRPC
	}
	c.direct = r.directTarget(r.cluster)
	isRoute := r.isIn(".tcp_proxy.") || strings.Contains(r.path, ".route.")
	c.Traced = isRoute || r.isIn(".ext_authz.") && c.Effect == RequestsFail && c.direct.Host == ""
	if c.Effect == RequestsFail {
		c.filter = r.blockingFilter()
	}
}
