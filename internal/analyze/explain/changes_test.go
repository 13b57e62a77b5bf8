package explain_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

func TestFailuresInLargeMesh(t *testing.T) {
	var text strings.Builder
	text.WriteString(meshtest.Namespaces("shop", "other") + meshtest.Workload{Name: "shop/cart"}.String() +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]") +
		meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]") + meshtest.Object("AuthorizationPolicy", "shop/deny"))
	for i := range 4000 {
		text.WriteString(meshtest.Object("Service", fmt.Sprint("other/app", i), "ports: [{port: 80}]"))
	}
	computed, err := audit.Compute(meshtest.Load(t, text.String())[0], audit.Options{Messages: true})
	if err != nil {
		t.Fatal(err)
	}
	failure := result.CallChange{Fate: result.CallFails, Call: result.Call{Protocol: "http", Host: "cart", Port: 80, Path: "/"}}
	failure.From.Namespace, failure.From.Name, failure.After.Reason = "shop", computed.Audit.Proxies[0].Name, dataplane.DeniedByPolicy
	changes := slices.Repeat([]result.CallChange{failure}, 1002)

	if gaps := explain.Failures(computed.Mesh(), computed.Audit, changes[:20]); len(gaps) > 0 {
		t.Errorf("20 failures have the gaps %v", gaps)
	}
	gaps := explain.Failures(computed.Mesh(), computed.Audit, changes)
	if why := changes[999].Why; len(why) == 0 || why[0].Object.Name != "deny" {
		t.Errorf("got the causes %v, want the policy shop/deny", why)
	}
	if len(gaps) != 1 || !strings.Contains(gaps[0].Text, "1000 of 1002") || gaps[0].Blocking() {
		t.Errorf("got %v, want one note about the skipped failures", gaps)
	}
}
