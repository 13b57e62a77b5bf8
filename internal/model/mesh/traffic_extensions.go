package mesh

import (
	"slices"
	"strings"

	extensions "istio.io/api/extensions/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// AssumedResourceVersion replaces the resourceVersion that istiod sends with a Wasm module (SIZE-27). It has a typical length.
const AssumedResourceVersion = "10000000"

// Plugin is a WasmPlugin, or a TrafficExtension in that form.
type Plugin = snapshot.Config[*extensions.WasmPlugin]

// Script returns the Lua code of a TrafficExtension, or "" for a Wasm module.
func (p *Policies) Script(plugin *Plugin) string { return p.scripts[plugin] }

func (v *View) addTrafficExtensions(snap *snapshot.Snapshot) {
	if !v.Behaviours.TrafficExtensions {
		return
	}
	policies := v.Policies
	policies.scripts = map[*Plugin]string{}
	for i := range snap.Unmodelled {
		o := &snap.Unmodelled[i]
		spec, script := trafficextension.Read(o)
		if spec == nil || !v.reads(&o.Meta) {
			continue
		}
		plugin := &Plugin{Meta: o.Meta, Spec: spec}
		plugin.ResourceVersion = AssumedResourceVersion
		policies.scripts[plugin] = script
		policies.WasmPlugins = append(policies.WasmPlugins, plugin)
	}
	slices.SortStableFunc(policies.WasmPlugins, func(a, b *Plugin) int { return byCreation(&a.Meta, &b.Meta) })
}

// isPredictedExtension reports whether a resource is a valid TrafficExtension that some istiod supports.
func (m *Mesh) isPredictedExtension(o *snapshot.Unmodelled) bool {
	spec, _ := trafficextension.Read(o)
	return spec != nil && slices.ContainsFunc(m.Views, func(v *View) bool { return v.Behaviours.TrafficExtensions })
}

// PluginKind returns "WasmPlugin" or "TrafficExtension", for messages.
func PluginKind(plugin *Plugin) string {
	kind, _, _ := strings.Cut(plugin.Kind, ".")
	return kind
}
