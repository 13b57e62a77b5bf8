package listener

import (
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/anypb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// objectsOf counts the scripts and modules of a chain. Envoy instantiates a filter from ECDS for each chain that refers to it.
func (b *Builder) objectsOf(c *decodedChain) result.EnvoyObjects {
	out := c.objects
	for _, name := range c.extensions {
		if b.extensionObjects == nil {
			b.extensionObjects = countExtensions(b.View.EnvoyFilters)
		}
		objects, isFromEnvoyFilter := b.extensionObjects[name]
		if !isFromEnvoyFilter { // a WasmPlugin
			objects.UnpricedFilters = 1
		}
		out.Add(objects)
	}
	return out
}

// filterObjects decodes each distinct TypedStruct once. Nearly every chain has those of Istio's own filters.
// With 4,000 services, that saves 2% of the CPU time of scope.
func (b *Builder) filterObjects(config *anypb.Any) result.EnvoyObjects {
	if !strings.HasSuffix(config.GetTypeUrl(), ".TypedStruct") || edits.NoShortcuts {
		return envoy.FilterObjects(config)
	}
	key := [2]string{config.GetTypeUrl(), string(config.GetValue())}
	objects, isCached := b.structObjects[key]
	if !isCached {
		objects = envoy.FilterObjects(config)
		b.structObjects[key] = objects
	}
	return objects
}

// countExtensions returns the objects of the extension configurations that EnvoyFilters add, by name.
func countExtensions(filters []*snapshot.EnvoyFilter) map[string]result.EnvoyObjects {
	byName := map[string]result.EnvoyObjects{}
	for _, f := range filters {
		for _, p := range f.Spec.GetConfigPatches() {
			if p.GetApplyTo() != networking.EnvoyFilter_EXTENSION_CONFIG {
				continue
			}
			config := &corev3.TypedExtensionConfig{}
			text, err := protojson.Marshal(p.GetPatch().GetValue())
			if err == nil {
				err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(text, config)
			}
			if err == nil {
				byName[config.GetName()] = envoy.FilterObjects(config.GetTypedConfig())
			}
		}
	}
	return byName
}
