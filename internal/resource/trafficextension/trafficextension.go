// Package trafficextension reads the TrafficExtensions that a snapshot stores as JSON.
// istiod treats them and WasmPlugins alike, so each becomes a WasmPlugin, with a Lua script in place of the module if it has one.
package trafficextension

import (
	"google.golang.org/protobuf/encoding/protojson"
	extensions "istio.io/api/extensions/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Kind is the kind of the resource, as snapshots and reports name it.
const Kind = "TrafficExtension.extensions.istio.io"

// maxScriptBytes is the size above which istiod discards a script (Istio pilot/pkg/model/extensions.go).
const maxScriptBytes = 64 << 10

// Read returns a nil plugin for another kind, and for an invalid spec.
func Read(o *snapshot.Unmodelled) (plugin *extensions.WasmPlugin, script string) {
	var spec extensions.TrafficExtension
	if o.Kind != Kind || protojson.Unmarshal([]byte(o.Spec), &spec) != nil {
		return nil, ""
	}
	wasm, script := spec.GetWasm(), spec.GetLua().GetInlineCode()
	hasCode := wasm.GetUrl() != "" || script != ""
	if !hasCode || len(script) > maxScriptBytes {
		return nil, ""
	}
	plugin = &extensions.WasmPlugin{
		Selector: spec.GetSelector(), TargetRefs: spec.GetTargetRefs(), Priority: spec.GetPriority(),
		Phase: extensions.PluginPhase(spec.GetPhase()), // the enums have the same numbers
		Url:   wasm.GetUrl(), Sha256: wasm.GetSha256(), ImagePullPolicy: wasm.GetImagePullPolicy(), ImagePullSecret: wasm.GetImagePullSecret(),
		PluginConfig: wasm.GetPluginConfig(), PluginName: wasm.GetPluginName(), FailStrategy: wasm.GetFailStrategy(),
		VmConfig: wasm.GetVmConfig(), Type: wasm.GetType(),
	}
	for _, match := range spec.GetMatch() {
		plugin.Match = append(plugin.Match, &extensions.WasmPlugin_TrafficSelector{Mode: match.GetMode(), Ports: match.GetPorts()})
	}
	return plugin, script
}
