package envoy

import (
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

const luaTypes = "envoy.extensions.filters.http.lua."

// runsExternalCode reports whether a type of filter loads a module or library, which can use any amount of memory.
func runsExternalCode(typeURL string) bool {
	return strings.Contains(typeURL, ".wasm.") || strings.Contains(typeURL, ".golang.") || strings.Contains(typeURL, ".dynamic_modules.")
}

// FilterObjects counts the scripts and modules in the configuration of a filter, or in a route's settings for a filter.
func FilterObjects(config *anypb.Any) (out result.EnvoyObjects) {
	typeURL := config.GetTypeUrl()
	if runsExternalCode(typeURL) {
		return result.EnvoyObjects{UnpricedFilters: 1}
	}
	isWrapper := strings.HasSuffix(typeURL, ".TypedStruct") || strings.HasSuffix(typeURL, ".route.v3.FilterConfig")
	if !isWrapper && !strings.Contains(typeURL, luaTypes) {
		return out
	}
	message, _ := config.UnmarshalNew() // Envoy rejects an invalid configuration, which then takes no memory
	switch message := message.(type) {
	case *routev3.FilterConfig:
		return FilterObjects(message.GetConfig())
	case typedStruct:
		return typedStructObjects(message)
	}
	return luaObjects(message)
}

// typedStruct is the configuration of a filter as JSON.
type typedStruct interface {
	GetTypeUrl() string
	GetValue() *structpb.Struct
}

func typedStructObjects(config typedStruct) (out result.EnvoyObjects) {
	var message proto.Message
	switch typeURL := config.GetTypeUrl(); {
	case runsExternalCode(typeURL):
		return result.EnvoyObjects{UnpricedFilters: 1}
	case !strings.Contains(typeURL, luaTypes):
		return out
	case strings.HasSuffix(typeURL, ".LuaPerRoute"):
		message = &luav3.LuaPerRoute{}
	default:
		message = &luav3.Lua{}
	}
	text, err := protojson.Marshal(config.GetValue())
	if err == nil {
		err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(text, message)
	}
	if err != nil {
		return out
	}
	return luaObjects(message)
}

// luaObjects counts the scripts for which Envoy creates a Lua state on each thread (PerLuaCodeSetup in lua_filter.cc).
func luaObjects(config proto.Message) (out result.EnvoyObjects) {
	add := func(source *corev3.DataSource) {
		if source != nil {
			out.Add(result.EnvoyObjects{LuaScripts: 1, LuaBytes: int32(len(source.GetInlineString()) + len(source.GetInlineBytes()))})
		}
	}
	switch config := config.(type) {
	case *luav3.LuaPerRoute:
		add(config.GetSourceCode())
	case *luav3.Lua:
		if code := config.GetInlineCode(); code != "" {
			add(&corev3.DataSource{Specifier: &corev3.DataSource_InlineString{InlineString: code}})
		}
		add(config.GetDefaultSourceCode())
		for _, source := range config.GetSourceCodes() {
			add(source)
		}
	}
	return out
}

func addFilterSettings(out *result.EnvoyObjects, byFilter map[string]*anypb.Any) {
	for _, config := range byFilter {
		out.Add(FilterObjects(config))
	}
}
