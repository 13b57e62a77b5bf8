// Package effect classifies the fields of pods, Services and Helm values by their effect on traffic.
// A field without a row is not analyzed, so an edit to it cannot pass a check of requests.
// The package also builds the gaps that report such edits.
package effect

import (
	"encoding/json"
	"reflect"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Status says what the analysis knows about an edit.
type Status int

// The values of Status.
const (
	NotAnalyzed  Status = iota // it can affect traffic, and the model does not read it
	Modeled                    // its effect shows in the prediction
	Inert                      // it concerns only the application or its scheduling
	Unverifiable               // its effect depends on something that no input contains
)

// Row is the entry of a field.
type Row struct {
	Status Status
	Advice string // what can go wrong, for NotAnalyzed and Unverifiable
}

// Of returns the row of a field of a pod spec or Service spec. A path has the form "pod.securityContext.runAsUser",
// "pod.containers[app].ports[0].hostPort" or "service.ports[0].nodePort". A row covers everything below its field.
func Of(path string) Row {
	key := rowKey(path)
	if hasRowsBelow[key] { // a whole port is added or removed
		return Row{Status: Modeled}
	}
	for ; key != ""; key = key[:max(strings.LastIndexByte(key, '.'), 0)] {
		if row, ok := table[key]; ok {
			return row
		}
	}
	return Row{}
}

// rowKey removes the subscripts of a path. Init containers have the rows of containers.
func rowKey(path string) string {
	key := ""
	for rest := path; rest != ""; {
		name, after, _ := strings.Cut(rest, "[")
		key += name
		_, rest, _ = strings.Cut(after, "]")
	}
	return strings.Replace(key, "pod.initContainers", "pod.containers", 1)
}

// Untraced returns the NotAnalyzed and Unverifiable fields that a pod spec sets, as JSON by path. It is never nil.
func Untraced(spec *corev1.PodSpec) map[string]string {
	out := map[string]string{}
	Walk("pod", reflect.ValueOf(spec), func(path string, row Row, value reflect.Value) {
		// With hostNetwork, the API server copies containerPort to hostPort.
		if (row.Status == NotAnalyzed || row.Status == Unverifiable) && (!spec.HostNetwork || !strings.HasSuffix(path, ".hostPort")) {
			if text, err := json.Marshal(value.Interface()); err == nil {
				out[path] = strings.TrimPrefix(out[path]+","+string(text), ",")
			}
		}
	})
	return out
}

// Walk visits the fields that a value sets, down to the depth of their rows. Containers are identified by name,
// and the items of other lists share one path.
func Walk(path string, value reflect.Value, visit func(path string, row Row, value reflect.Value)) {
	if value.IsZero() || value.Kind() == reflect.Slice && value.Len() == 0 {
		return
	}
	value = reflect.Indirect(value)
	switch {
	case !hasRowsBelow[rowKey(path)]:
		visit(path, Of(path), value)
	case value.Kind() == reflect.Slice:
		for i := range value.Len() {
			item := path
			if container, ok := value.Index(i).Addr().Interface().(*corev1.Container); ok {
				item += "[" + container.Name + "]"
			}
			Walk(item, value.Index(i), visit)
		}
	default:
		for i := range value.NumField() {
			if !value.Field(i).IsZero() {
				name, _, _ := strings.Cut(value.Type().Field(i).Tag.Get("json"), ",")
				Walk(path+"."+name, value.Field(i), visit)
			}
		}
	}
}

var hasRowsBelow = func() map[string]bool {
	parents := map[string]bool{}
	for key := range table {
		for i := range key {
			parents[key[:i]] = parents[key[:i]] || key[i] == '.'
		}
	}
	return parents
}()

// OnlyInert reports whether a pod template sets nothing that can affect traffic.
func OnlyInert(template *corev1.PodTemplateSpec) bool {
	inert := len(template.Labels)+len(template.Annotations) == 0
	Walk("pod", reflect.ValueOf(&template.Spec), func(path string, row Row, _ reflect.Value) {
		inert = inert && row.Status == Inert && !strings.Contains(path, "[istio-proxy]")
	})
	return inert
}
