package apifields

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/wrapperspb"
	_ "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"
	_ "istio.io/api/security/v1beta1"
	_ "istio.io/api/telemetry/v1alpha1"
)

// A field that the table misspells would never be dropped.
func TestFieldsSinceExist(t *testing.T) {
	for name := range fieldsSince {
		found, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
		if _, isField := found.(protoreflect.FieldDescriptor); err != nil || !isField {
			t.Errorf("%s: %v, %v", name, found, err)
		}
	}
}

type minorVersion int

func (v minorVersion) AtLeast(_, minor, _ int) bool { return int(v) >= minor }

func TestKnown(t *testing.T) {
	rule := &networking.DestinationRule{
		Host: "a",
		TrafficPolicy: &networking.TrafficPolicy{
			RetryBudget: &networking.TrafficPolicy_RetryBudget{MinRetryConcurrency: 4},
		},
		Subsets: []*networking.Subset{{Name: "v1", TrafficPolicy: &networking.TrafficPolicy{
			LoadBalancer: &networking.LoadBalancerSettings{ZoneAwareLbSetting: &networking.ZoneAwareLoadBalancerSetting{Enabled: wrapperspb.Bool(true)}},
		}}},
	}
	whole := proto.CloneOf(rule)
	for _, c := range []struct {
		version minorVersion
		budget  bool
		zone    bool
	}{{24, false, false}, {27, true, false}, {30, true, false}, {31, true, true}} {
		got := Known(c.version, rule)
		budget := got.GetTrafficPolicy().GetRetryBudget() != nil
		zone := got.GetSubsets()[0].GetTrafficPolicy().GetLoadBalancer().GetZoneAwareLbSetting() != nil
		if budget != c.budget || zone != c.zone {
			t.Errorf("1.%d: retryBudget %t, zoneAwareLbSetting %t; want %t, %t", c.version, budget, zone, c.budget, c.zone)
		}
	}
	if !proto.Equal(rule, whole) {
		t.Error("the object that was read has changed")
	}
}
