package diff

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/fields"
)

// fieldChanges tells which fields of an object differ, by walking what the model
// reads of it on both sides; nil: neither side is known, or nothing does.
func fieldChanges(base, head json.RawMessage) []result.FieldChange {
	before, after := decoded(base), decoded(head)
	if before == nil || after == nil {
		return nil
	}
	for _, side := range []map[string]any{before, after} {
		annotations, _ := side["Annotations"].(map[string]any)
		if delete(annotations, result.AssumedAnnotation); len(annotations) == 0 {
			side["Annotations"] = nil
		}
	}
	var out []result.FieldChange
	for _, top := range []struct{ field, path string }{
		{"Labels", "metadata.labels"}, {"Annotations", "metadata.annotations"}, {"Spec", "spec"}, {"Replicas", "spec.replicas"},
	} {
		out = append(out, fields.Changes(top.path, before[top.field], after[top.field])...)
	}
	was, _ := before["Template"].(map[string]any)
	is, _ := after["Template"].(map[string]any)
	out = append(out, templateChanges("spec.template.", was, is)...)
	redirects := slices.ContainsFunc(out, func(c result.FieldChange) bool { return strings.HasSuffix(c.Path, ".httpsRedirect") })
	// A new tls block has these defaults without anyone writing them.
	return slices.DeleteFunc(out, func(c result.FieldChange) bool {
		return c.Before+c.After == "TLS_AUTO" || c.Before+c.After == "PASSTHROUGH" && redirects
	})
}

func templateChanges(prefix string, was, is map[string]any) (out []result.FieldChange) {
	x, y := templatePaths(was), templatePaths(is)
	for _, path := range fields.Keys(x, y) {
		out = append(out, fields.Changes(prefix+path, x[path], y[path])...)
	}
	return out
}

// podPaths are where a template has what snapshot.Pod keeps of it.
var podPaths = map[string]string{
	"Labels": "metadata.labels", "Annotations": "metadata.annotations", "Proxy": "spec.containers[istio-proxy]",
	"ServiceAccount": "spec.serviceAccountName", "Node": "spec.nodeName",
}

// templatePaths is a pod template by the paths that it has in its workload.
func templatePaths(template map[string]any) map[string]any {
	out := map[string]any{}
	for key, value := range template {
		switch path := podPaths[key]; {
		case key == "Ports":
			containerPorts(out, value)
		case key == "Startup":
			startupFields(out, value)
		case key == "Proxy":
			out[path] = asWritten(value)
		case path != "":
			out[path] = value
		default:
			out["spec."+lowerFirst(key)] = value
		}
	}
	return out
}

// startupFields adds the fields of a pod's spec from which snapshot.PodStartup is derived.
func startupFields(out map[string]any, value any) {
	startup, _ := value.(map[string]any)
	out["spec.dnsPolicy"] = startup["NodeDNS"]
	if field, found := startup["ProxyUser"].(string); found {
		out["spec."+field] = "1337"
	}
	for _, key := range []string{"InitCalls", "DirectProbes"} {
		list, _ := startup[key].([]any)
		for _, item := range list {
			request, _ := item.(map[string]any)
			text := func(name string) string { return fmt.Sprint(cmp.Or[any](request[name], "")) }
			path := "spec." + text("Field")
			known, _ := out[path].(string)
			out[path] = strings.TrimSpace(known + " " + text("Scheme") + "://" + text("Host") + ":" + text("Port") + text("Path"))
		}
	}
}

// containerPorts adds the ports of each container.
func containerPorts(out map[string]any, ports any) {
	list, _ := ports.([]any)
	for _, one := range list {
		port, _ := one.(map[string]any)
		container, _ := port["Container"].(string)
		path := "spec.containers[" + container + "].ports"
		known, _ := out[path].([]any)
		out[path] = append(known, map[string]any{"name": port["Name"], "containerPort": port["Port"], "protocol": port["Protocol"]})
	}
}

func decoded(content json.RawMessage) map[string]any {
	var out map[string]any
	d := json.NewDecoder(bytes.NewReader(content))
	d.UseNumber()
	if len(content) == 0 || d.Decode(&out) != nil {
		return nil
	}
	return out
}

// asWritten has the fields of objects as the API calls them.
func asWritten(value any) any {
	switch v := value.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, field := range v {
			out[lowerFirst(key)] = asWritten(field)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = asWritten(v[i])
		}
		return out
	}
	return value
}

func lowerFirst(name string) string {
	return strings.ToLower(name[:min(1, len(name))]) + name[min(1, len(name)):]
}
