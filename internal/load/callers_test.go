package load_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

const callerManifests = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: guard}
webhooks: [{name: guard.example.com, clientConfig: {service: {namespace: guard, name: admission, port: 8443}}}]
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: cart, namespace: shop}
spec: {selector: {}, podMetricsEndpoints: [{port: metrics}]}`

// A role that predates the callers must lead to a note, not to an incomplete analysis.
func TestLiveCallersAreOptional(t *testing.T) {
	server, config := apistub.New(t, callerManifests)
	snap, err := load.Live(t.Context(), load.LiveOptions{Config: config})
	if err != nil {
		t.Fatal(err)
	}
	if c := snap.Callers; len(c) != 2 || c[0].Targets[0].Port != 8443 || c[1].Targets[0].ContainerPort != "metrics" {
		t.Errorf("got the callers %+v", c)
	}
	server.Fail = func(w http.ResponseWriter, r *http.Request, _ int) bool {
		return strings.HasSuffix(r.URL.Path, "/podmonitors") && apistub.Refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, "no")
	}
	if snap, err = load.Live(t.Context(), load.LiveOptions{Config: config}); err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(snap.Gaps, func(g result.Gap) bool { return g.Object.Kind == "PodMonitor" })
	if i < 0 || snap.Gaps[i].Kind != result.Assumed || len(snap.Callers) != 1 {
		t.Errorf("got %d callers and the gaps %+v", len(snap.Callers), snap.Gaps)
	}
}
