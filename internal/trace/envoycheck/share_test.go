package envoycheck

import (
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
)

func TestSharingCheckerListsOnlyItsOwnProblems(t *testing.T) {
	var base, head Checker
	head.ShareWith(&base)
	unnamed := &clusterv3.Cluster{} // Envoy's API requires a name
	if !base.MayReject(unnamed) || len(head.Problems()) != 0 {
		t.Fatalf("base has %v, and head has %v", base.Problems(), head.Problems())
	}
	if !head.MayReject(unnamed) || len(head.Problems()) != 1 {
		t.Errorf("after its own check, head has %v", head.Problems())
	}
}
