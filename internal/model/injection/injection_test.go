package injection_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/model/injection"
)

// The webhook of a revision selects "istio.io/rev In (REVISION), istio-injection DoesNotExist".
// The default webhook selects "istio-injection In (enabled)".
func TestRevision(t *testing.T) {
	for _, c := range []struct {
		labels map[string]string
		want   string
	}{
		{nil, ""},
		{map[string]string{"istio-injection": "enabled"}, "default"},
		{map[string]string{"istio-injection": "true"}, ""},
		{map[string]string{"istio.io/rev": "canary"}, "canary"},
		{map[string]string{"istio.io/rev": "canary", "istio-injection": "enabled"}, "default"},
		{map[string]string{"istio.io/rev": "canary", "istio-injection": "disabled"}, ""},
		{map[string]string{"istio.io/rev": "canary", "istio-injection": ""}, ""},
	} {
		if got := injection.Revision(c.labels); got != c.want || injection.Requested(c.labels) != (c.want != "") {
			t.Errorf("%v: revision %q, want %q", c.labels, got, c.want)
		}
	}
}

// The injector reads the annotation only if the label is absent. The webhook's object selector reads only the label.
func TestPodChoice(t *testing.T) {
	for _, c := range []struct {
		label, annotation string
		out, in           bool
	}{
		{"", "", false, false},
		{"false", "", true, false},
		{"", "false", true, false},
		{"true", "false", false, true},
		{"false", "true", true, false},
		{"", "true", false, false},
	} {
		labels, annotations := map[string]string{injection.PodKey: c.label}, map[string]string{injection.PodKey: c.annotation}
		if out, in := injection.OptsOut(labels, annotations), injection.OptsIn(labels); out != c.out || in != c.in {
			t.Errorf("%+v: opts out %t, opts in %t", c, out, in)
		}
	}
}
