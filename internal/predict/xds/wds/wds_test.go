package wds_test

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

func loadView(t *testing.T, file, version string) *mesh.View {
	t.Helper()
	read, err := load.Files(t.Context(), load.Options{Filenames: []string{file}})
	if err != nil {
		t.Fatal(err)
	}
	if len(read.Diagnostics) > 0 {
		t.Fatalf("invalid mesh: %+v", read.Diagnostics)
	}
	snap := read.Snapshot()
	snap.Overrides.IstioVersion = version
	views := mesh.New(snap).Views
	return views[slices.IndexFunc(views, func(v *mesh.View) bool { return len(v.Ztunnels) > 0 })]
}

// recorded returns the resources that istiod's generator sent to a ztunnel, by name.
func recorded(t *testing.T, file string) map[string][]byte {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var sent struct{ Resources []byte }
	if err := json.Unmarshal(text, &sent); err != nil {
		t.Fatal(err)
	}
	response := &discoveryv3.DeltaDiscoveryResponse{}
	if err := proto.Unmarshal(sent.Resources, response); err != nil {
		t.Fatal(err)
	}
	out := map[string][]byte{}
	for _, r := range response.GetResources() {
		out[r.GetName()] = r.GetResource().GetValue()
	}
	return out
}

// withSortedServices orders the entries of Workload.services, which is a protobuf map.
func withSortedServices(message []byte) (out []byte) {
	var entries [][]byte
	for len(message) > 0 {
		field, _, n := protowire.ConsumeField(message)
		if field == 22 {
			entries = append(entries, message[:n])
		} else {
			out = append(out, message[:n]...)
		}
		message = message[n:]
	}
	slices.SortFunc(entries, bytes.Compare)
	return append(out, bytes.Join(entries, nil)...)
}

func compareWithIstiod(t *testing.T, view *mesh.View, sent map[string][]byte) {
	t.Helper()
	lister := wds.NewLister(wds.Of(view), wds.Options{})
	for _, r := range slices.Concat(lister.Addresses().Resources, lister.Authorizations().Resources) {
		want, found := sent[r.Name]
		if delete(sent, r.Name); !found {
			t.Errorf("istiod does not send %s", r.Name)
			continue
		}
		if r.Bytes != int64(len(want)) {
			t.Errorf("%s has %d bytes, want %d", r.Name, r.Bytes, len(want))
		}
		if _, isPolicy := r.Message.(*wds.Authorization); !isPolicy {
			want, _ = protowire.ConsumeBytes(want[1:]) // unwrap the Address
		}
		if got := r.Message.(interface{ Marshal() []byte }).Marshal(); !bytes.Equal(withSortedServices(got), withSortedServices(want)) {
			t.Errorf("%s:\n got %q\nwant %q", r.Name, got, want)
		}
	}
	for name := range sent {
		t.Errorf("%s is missing", name)
	}
}

func TestMatchesIstiod(t *testing.T) {
	compareWithIstiod(t, loadView(t, "testdata/mesh.yaml", ""), recorded(t, "testdata/ztunnel.json"))
}

// The expected values are from services.go at each Istio release tag.
func TestServiceFieldsByVersion(t *testing.T) {
	type fields struct{ httpProtocol, canonical, tlsProtocol, ranges, canary bool }
	for version, want := range map[string]fields{
		"1.28.0": {}, "1.29.0": {true, true, false, false, false}, "1.30.0": {true, true, true, true, false},
	} {
		c := wds.Of(loadView(t, "testdata/mesh.yaml", version))
		cart := c.Service("shop", "cart.shop.svc.cluster.local")
		got := fields{
			cart.Ports[0].AppProtocol != 0, cart.Canonical, c.Service("data", "a.example.com").Ports[0].AppProtocol != 0,
			c.Service("data", "ranges.example.com") != nil, len(cart.WeightedWaypoints) > 0,
		}
		if got != want {
			t.Errorf("%s: got %+v, want %+v", version, got, want)
		}
	}
}

func TestLookups(t *testing.T) {
	view := loadView(t, "testdata/mesh.yaml", "")
	c := wds.Of(view)
	if wds.Of(view) != c {
		t.Error("the configuration was built twice")
	}
	for kind, ip := range map[string]string{"host network": "10.0.0.6", "finished": "10.0.0.7", "remote": "192.0.2.2"} {
		if w := c.WorkloadAt(netip.MustParseAddr(ip)); w != nil {
			t.Errorf("found the %s workload %s", kind, w.UID)
		}
	}
	var names []string
	for _, policy := range c.PoliciesFor(c.WorkloadOf(c.WorkloadAt(netip.MustParseAddr("10.0.0.8")).Pod)) {
		names = append(names, policy.ResourceName())
	}
	const want = "istio-system/global data/deny istio-system/db data/converted_peer_authentication_db"
	if got := strings.Join(names, " "); got != want {
		t.Errorf("policies of data/db: got %s, want %s", got, want)
	}
}
