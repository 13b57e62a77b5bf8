package envoycheck

import (
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	networking "istio.io/api/networking/v1alpha3"
)

// cluster.proto requires a name and a positive connect_timeout. listener_components.proto requires a filter's name.
func TestMayBeUndecodable(t *testing.T) {
	for text, want := range map[string]bool{
		`"CLUSTER", "patch": {"operation": "MERGE", "value": {"connect_timeout": "1s"}}`: false,
		`"CLUSTER", "patch": {"operation": "MERGE", "value": {"connect_timeout": "0s"}}`: true,
		`"CLUSTER", "patch": {"operation": "ADD", "value": {"connect_timeout": "1s"}}`:   true,
		`"CLUSTER", "patch": {"operation": "REMOVE"}`:                                    false,
		`"FILTER_CHAIN", "patch": {"operation": "MERGE", "value": {"filters": [{}]}}`:    true,
		`"LISTENER", "patch": {"operation": "MERGE", "value": {"stat_prefix": "a"}}`:     false,
		`"HTTP_FILTER", "patch": {"operation": "ADD", "value": {}}`:                      false,
	} {
		patch := &networking.EnvoyFilter_EnvoyConfigObjectPatch{}
		if err := protojson.Unmarshal([]byte(`{"applyTo": `+text+"}"), patch); err != nil {
			t.Fatal(err)
		}
		if got := new(Checker).MayBeUndecodable(patch); got != want {
			t.Errorf("%s: got %t, want %t", text, got, want)
		}
	}
}
