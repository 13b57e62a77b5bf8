package change

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/durationpb"
)

func TestFieldCacheAgreesWithWholeMessages(t *testing.T) {
	r, cache, changed := rand.New(rand.NewPCG(1, 2)), fieldCache{}, 0
	random := func() (c *clusterv3.Cluster, decoded any) {
		c = &clusterv3.Cluster{Name: "ab"[r.IntN(2):], ConnectTimeout: durationpb.New(time.Duration(r.IntN(2)) * time.Second)}
		if r.IntN(2) == 0 {
			c.ClusterDiscoveryType = &clusterv3.Cluster_Type{Type: clusterv3.Cluster_DiscoveryType(r.Int32N(2))}
		}
		for range r.IntN(3) {
			c.Filters = append(c.Filters, &clusterv3.Filter{Name: "xy"[r.IntN(2):]})
		}
		text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(c)
		if err != nil || json.Unmarshal(text, &decoded) != nil {
			t.Fatalf("cannot convert %v: %v", c, err)
		}
		return c, decoded
	}
	for range 1000 {
		before, wholeBefore := random()
		after, wholeAfter := random()
		got, err := cache.compare(before, after)
		want := fieldChanges(wholeBefore, wholeAfter)
		if changed += len(want); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v to %v: got %+v (error: %v), want %+v", before, after, got, err, want)
		}
	}
	if changed == 0 || len(cache) == 1000 {
		t.Errorf("%d fields changed, and the cache has %d entries", changed, len(cache))
	}
}
