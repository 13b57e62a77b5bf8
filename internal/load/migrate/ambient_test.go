package migrate_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/load/migrate"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestMigrateAmbient(t *testing.T) {
	const beforeAmbient = 8
	waypoint := func(name string) snapshot.Routing {
		return snapshot.Routing{
			Meta: snapshot.Meta{Namespace: "shop", Name: name}, Spec: &gatewayv1.GatewaySpec{GatewayClassName: snapshot.WaypointClass},
		}
	}
	for _, fromManifests := range []bool{false, true} {
		s := &snapshot.Snapshot{
			Routing:  []snapshot.Routing{waypoint("deployed"), waypoint("pending")},
			Services: []snapshot.Config[*corev1.ServiceSpec]{{Meta: snapshot.Meta{Kind: "Service", Namespace: "shop", Name: "deployed"}}},
			Istiods:  []snapshot.Istiod{{Args: []string{"discovery", "--domain", "example.org"}}},
			Pods:     []snapshot.Pod{{Assumed: fromManifests}},
		}
		migrate.Snapshot(s, beforeAmbient)
		if s.Routing[0].Address != "deployed.shop.svc.example.org" || s.Routing[1].Address != "" {
			t.Errorf("addresses: %q and %q", s.Routing[0].Address, s.Routing[1].Address)
		}
		if len(s.Gaps) != 1 || s.Gaps[0].Blocking() != fromManifests {
			t.Errorf("from manifests %t: gaps %+v", fromManifests, s.Gaps)
		}
	}
	sidecars := &snapshot.Snapshot{Pods: []snapshot.Pod{{Assumed: true}}}
	migrate.Snapshot(sidecars, beforeAmbient)
	if len(sidecars.Gaps) > 0 {
		t.Errorf("a mesh without ambient mode has gaps: %+v", sidecars.Gaps)
	}
}
