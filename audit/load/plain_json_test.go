package load

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	kjson "sigs.k8s.io/json"
)

var plainSamples = map[reflect.Type]string{
	reflect.TypeFor[appsv1.Deployment](): `{"kind": "Deployment", "metadata": {"name": "wéb\n", "labels": {"a": "b", "c": null},
		"annotations": {}, "creationTimestamp": null, "deletionTimestamp": "2026-01-02T03:04:05Z", "generation": 7},
		"spec": {"replicas": -1, "paused": true,
		"strategy": {"rollingUpdate": {"maxSurge": "25%", "maxUnavailable": 0}}, "template": {"spec": {"volumes": [{"name": "v", "emptyDir": {}}],
		"containers": [{"args": [], "env": null, "resources": {"limits": {"cpu": "1", "memory": 1e3}},
		"readinessProbe": {"httpGet": {"port": 80}}}]}}}}`,
	reflect.TypeFor[corev1.Service](): `{"spec": {"ports": [{"port": 80, "targetPort": "http"}, null], "selector": {"\u0061pp": "\ud83d"}}}`,
	reflect.TypeFor[discoveryv1.EndpointSlice](): `{"addressType": "IPv4", "endpoints": [{"addresses": ["10.0.0.1"], ` +
		`"conditions": {"ready": false}}]}`,
	reflect.TypeFor[gatewayv1.HTTPRoute](): `{"spec": {"parentRefs": [{"name": "edge"}],
		"rules": [{"backendRefs": [{"name": "web", "weight": 1}]}]}}`,
}

// checkPlain compares decodePlain with kjson for every sample type. It returns the number of types that decodePlain accepted.
func checkPlain(t *testing.T, text []byte) (accepted int) {
	t.Helper()
	for sample := range plainSamples {
		got, want := reflect.New(sample), reflect.New(sample)
		if decodePlain(text, got.Elem()) {
			accepted++
			if strict, err := kjson.UnmarshalStrict(text, want.Interface()); err != nil || len(strict) > 0 {
				t.Fatalf("accepted %s as %s, but kjson reports %v, %v", text, sample, err, strict)
			}
		}
		if !reflect.DeepEqual(got.Interface(), want.Interface()) {
			t.Fatalf("%s:\ngot  %+v\nwant %+v", text, got.Interface(), want.Interface())
		}
	}
	return accepted
}

func TestPlainDecoderEqualsKubernetes(t *testing.T) {
	insertions := strings.Fields(`" \ { } [ ] , : 0 - . e null true 4294967296 "name":"x", "Name":"x", "a":"b", "kind":1,`)
	for sample, text := range plainSamples {
		if !decodePlain([]byte(text), reflect.New(sample).Elem()) {
			t.Errorf("the shortcut does not apply to %s", sample)
		}
		r, accepted := rand.New(rand.NewPCG(1, 2)), 0
		for range 4000 {
			at := r.IntN(len(text))
			edited := text[:at] + insertions[r.IntN(len(insertions))][:r.IntN(2)] + text[min(at+r.IntN(4), len(text)):]
			accepted += checkPlain(t, []byte(edited)) + checkPlain(t, []byte(text[:at]))
			accepted += checkPlain(t, []byte(text[:at]+insertions[r.IntN(len(insertions))]+text[at:]))
		}
		if accepted < 100 {
			t.Errorf("only %d variants of %s were accepted", accepted, sample)
		}
	}
}

func FuzzPlainDecoder(f *testing.F) {
	for _, text := range plainSamples {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) { checkPlain(t, text) })
}

// FuzzJSONEnd checks that a valid value ends where encoding/json says, at any alignment, and that no part of it is complete.
func FuzzJSONEnd(f *testing.F) {
	for _, text := range plainSamples {
		f.Add(text)
	}
	f.Add(`["\\", "\"]", "\\\\\"{", {"}": "[\\"}, [[]], "|;=[\u005c"]`)
	f.Add(`"\\\\\\\"\\\""`)
	f.Fuzz(func(t *testing.T, text string) {
		jsonEnd([]byte(text), 0) // must not panic
		if text = strings.TrimSpace(text); !json.Valid([]byte(text)) || !strings.ContainsAny(text[:1], `{["`) {
			return
		}
		for padding := range 8 {
			wrapped := "[" + strings.Repeat(" ", padding) + text + "]"
			if got := jsonEnd([]byte(wrapped+`"]}`), 0); got != len(wrapped) {
				t.Fatalf("%s ends at %d, want %d", wrapped, got, len(wrapped))
			}
		}
		for size := range len(text) {
			if got := jsonEnd([]byte(text[:size]), 0); got != -1 {
				t.Fatalf("%s ends at %d, want -1", text[:size], got)
			}
		}
	})
}
