//go:build linux

package live

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/encoding/protojson"
	_ "istio.io/istio/pkg/config/xds" // registers the types of all extensions
)

const typePrefix = "type.googleapis.com/"

type object = map[string]any

// istioOnly matches the types of the extensions that only Istio's build of Envoy has.
var istioOnly = regexp.MustCompile(`io\.istio\.|/stats\.PluginConfig|metadataexchange|/istio\.|peer_metadata`)

// eachObject visits the objects in a JSON document, from the outside in.
func eachObject(value any, visit func(object)) {
	switch value := value.(type) {
	case object:
		visit(value)
		for _, item := range value {
			eachObject(item, visit)
		}
	case []any:
		for _, item := range value {
			eachObject(item, visit)
		}
	}
}

// at returns the string at a path of keys, or "".
func at(value any, path ...string) string {
	for _, key := range path {
		fields, _ := value.(object)
		value = fields[key]
	}
	text, _ := value.(string)
	return text
}

// adapt makes istiod's resources run on upstream Envoy, and adds an access log.
// It removes Istio's own filters, and imitates its ALPN filter.
func adapt(all *discovery.DeltaDiscoveryResponse, logFile string) error {
	all.Resources = slices.DeleteFunc(all.Resources, func(r *discovery.Resource) bool {
		return istioOnly.MatchString(r.GetResource().GetTypeUrl())
	})
	text, err := protojson.Marshal(all)
	if err != nil {
		return err
	}
	var document any
	if err := json.Unmarshal(text, &document); err != nil {
		return err
	}
	keepsALPN := map[string]bool{}
	eachObject(document, func(o object) {
		if at(o, "metadata", "filterMetadata", "istio", "alpn_override") == "false" {
			keepsALPN[at(o, "name")] = true
		}
	})
	eachObject(document, func(o object) {
		for _, key := range []string{"filters", "httpFilters", "listenerFilters"} {
			if filters, ok := o[key].([]any); ok {
				o[key] = upstreamFilters(filters)
			}
		}
		if at(o, "factoryKey") == "istio.hashable_string" {
			o["factoryKey"] = "envoy.hashable_string"
		}
		if o["match"] != nil && keepsALPN[at(o, "route", "cluster")] {
			configs, _ := o["typedPerFilterConfig"].(object)
			if configs == nil {
				configs = object{}
			}
			configs["istio.alpn"] = object{"@type": typePrefix + "envoy.config.route.v3.FilterConfig", "disabled": true}
			o["typedPerFilterConfig"] = configs
		}
		if logFile != "" && strings.HasSuffix(at(o, "@type"), ".HttpConnectionManager") {
			configured, _ := o["accessLog"].([]any)
			o["accessLog"] = append(configured, accessLog(logFile))
		}
		if logFile != "" && at(o, "path") == "/dev/stdout" {
			o["path"] = logFile + ".stdout"
		}
	})
	if text, err = json.Marshal(document); err != nil {
		return err
	}
	return protojson.Unmarshal(text, all)
}

func upstreamFilters(filters []any) []any {
	for _, f := range filters {
		if filter, ok := f.(object); ok && at(f, "name") == "istio.alpn" {
			filter["typedConfig"] = object{
				"@type": typePrefix + "envoy.extensions.filters.http.set_filter_state.v3.Config",
				"onRequestHeaders": []any{object{
					"objectKey":    "envoy.network.application_protocols",
					"formatString": object{"textFormatSource": object{"inlineString": "istio-http/1.1,istio"}},
				}},
			}
		}
	}
	return slices.DeleteFunc(filters, func(f any) bool {
		return istioOnly.MatchString(at(f, "typedConfig", "@type") + at(f, "typedConfig", "typeUrl"))
	})
}

// logEntry is a line of the access log.
type logEntry struct{ Probe, Flags, Details, Cluster string }

func accessLog(file string) object {
	return object{"name": "live", "typedConfig": object{
		"@type": typePrefix + "envoy.extensions.access_loggers.file.v3.FileAccessLog", "path": file,
		"logFormat": object{"omitEmptyValues": true, "jsonFormat": object{
			"probe": "%REQ(" + probeHeader + ")%", "flags": "%RESPONSE_FLAGS%", "details": "%RESPONSE_CODE_DETAILS%",
			"cluster": "%UPSTREAM_CLUSTER_RAW%",
		}},
	}}
}

// adaptBootstrap connects a bootstrap configuration to the given socket instead of the Istio agent.
func adaptBootstrap(text, socket string) ([]byte, error) {
	var bootstrap object
	if err := json.Unmarshal([]byte(text), &bootstrap); err != nil {
		return nil, err
	}
	extensions, _ := bootstrap["bootstrap_extensions"].([]any)
	bootstrap["bootstrap_extensions"] = slices.DeleteFunc(extensions, func(e any) bool { return at(e, "name") == "metadata_discovery" })
	eachObject(bootstrap, func(o object) {
		if pipe, ok := o["pipe"].(object); ok {
			pipe["path"] = socket
		}
	})
	return json.Marshal(bootstrap)
}
