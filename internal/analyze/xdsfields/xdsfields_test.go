package xdsfields

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// randomFilter returns a filter without a configuration, with one of a well-known type, or with further filters in it.
func randomFilter(t *testing.T, r *rand.Rand, depth int) *clusterv3.Filter {
	t.Helper()
	f := &clusterv3.Filter{Name: "xy"[r.IntN(2):]}
	var config proto.Message = durationpb.New(time.Duration(r.IntN(2)) * time.Second)
	switch r.IntN(2 + depth) {
	case 0:
		return f
	case 1:
	default:
		nested := &clusterv3.Cluster{CommonLbConfig: &clusterv3.Cluster_CommonLbConfig{IgnoreNewHostsUntilFirstHc: r.IntN(2) == 0}}
		for range r.IntN(4) {
			nested.Filters = append(nested.Filters, randomFilter(t, r, depth-1))
		}
		config = nested
	}
	var err error
	if f.TypedConfig, err = anypb.New(config); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestFieldCacheAgreesWithWholeMessages(t *testing.T) {
	r, cache, changed := rand.New(rand.NewPCG(1, 2)), Cache{}, 0
	random := func() (c *clusterv3.Cluster, decoded any) {
		c = &clusterv3.Cluster{Name: "ab"[r.IntN(2):], ConnectTimeout: durationpb.New(time.Duration(r.IntN(2)) * time.Second)}
		if r.IntN(2) == 0 {
			c.ClusterDiscoveryType = &clusterv3.Cluster_Type{Type: clusterv3.Cluster_DiscoveryType(r.Int32N(2))}
		}
		for range r.IntN(4) {
			c.Filters = append(c.Filters, randomFilter(t, r, 2))
		}
		text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(c)
		if err != nil || json.Unmarshal(text, &decoded) != nil {
			t.Fatalf("cannot convert %v: %v", c, err)
		}
		return c, decoded
	}
	for range meshtest.Seeds(1000, 5000) {
		before, wholeBefore := random()
		after, wholeAfter := random()
		got, err := cache.Compare(before, after)
		want := CompareJSON(wholeBefore, wholeAfter)
		if changed += len(want); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v to %v: got %+v (error: %v), want %+v", before, after, got, err, want)
		}
	}
	if changed == 0 || len(cache) >= changed {
		t.Errorf("%d fields changed, and the cache has %d entries", changed, len(cache))
	}
}
