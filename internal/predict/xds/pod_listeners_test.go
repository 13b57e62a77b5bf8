package xds

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/listener"
)

func TestForPodFindsOnlyTheListenersOfItsAddress(t *testing.T) {
	named := func(name, address string) *listener.Listener {
		return &listener.Listener{Resource: result.Resource{Name: name}, OwnAddress: address}
	}
	all := []*listener.Listener{
		named("0.0.0.0_80", ""),
		named("10.0.0.10_5432", "10.0.0.10"),
		named("10.0.0.1_5432", "10.0.0.1"),
		named("10.0.0.1_6000", ""), // of a ServiceEntry with that address
		named("10.0.0.1_6379", "10.0.0.1"),
		named("renamed", "10.0.0.1"),
	}
	ordinary := &listeners{all: all[:5]}
	if got := ordinary.forPod("10.0.0.1"); !slices.Equal(got, []*listener.Listener{all[2], all[4]}) {
		t.Errorf("got %v", got)
	}
	patched := &listeners{all: all, hasRenamed: true}
	if got := patched.forPod("10.0.0.1"); !slices.Equal(got, []*listener.Listener{all[2], all[4], all[5]}) {
		t.Errorf("with a renamed listener, got %v", got)
	}
}
