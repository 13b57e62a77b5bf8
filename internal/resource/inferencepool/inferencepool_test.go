package inferencepool_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
)

func TestServiceName(t *testing.T) {
	if got := inferencepool.ServiceName("chat"); got != "chat-ip-31e06f7d" { // printf chat | sha256sum
		t.Errorf("got %s", got)
	}
	if got := inferencepool.ServiceName(strings.Repeat("a", 80)); len(got) != 63 || !strings.HasPrefix(got, strings.Repeat("a", 51)+"-ip-") {
		t.Errorf("got %s", got)
	}
}

func FuzzParseSpec(f *testing.F) {
	f.Add(`{"selector":{"matchLabels":{"a":"b"}},"targetPorts":[{"number":80}],"endpointPickerRef":{"name":"p","port":{"number":9}}}`)
	f.Add(`{"extensionRef":{"name":"p","failureMode":"FailOpen"}}`)
	f.Add(`{"targetPorts":[null,{"number":"80"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		spec, err := inferencepool.ParseSpec(text)
		if err != nil && spec.IsValid() {
			t.Errorf("%v, but the spec is valid", err)
		}
		if got := inferencepool.PickerOf(inferencepool.Labels("pool", spec.Picker)); got != spec.Picker {
			t.Errorf("the labels of %+v name %+v", spec.Picker, got)
		}
	})
}
