package istiodenv

import "testing"

func TestEachNameHasOneRow(t *testing.T) {
	seen := map[string]bool{}
	for _, row := range table {
		for _, name := range row.names {
			if seen[name] {
				t.Errorf("%s is in two rows", name)
			}
			seen[name] = true
		}
	}
}

// The versions come from pilot/pkg/features in Istio's release branches.
func TestIsLimitation(t *testing.T) {
	for _, test := range []struct {
		name, value string
		minor       int
		want        bool
	}{
		{"PILOT_ENABLE_PROTOCOL_SNIFFING_FOR_OUTBOUND", "false", 18, true},
		{"PILOT_ENABLE_PROTOCOL_SNIFFING_FOR_OUTBOUND", "false", 19, false},
		{"ENABLE_AUTO_SNI", "false", 25, true},
		{"ENABLE_AUTO_SNI", "1", 25, false},
		{"ENABLE_AUTO_SNI", "", 25, true}, // an older snapshot has no value
		{"ENABLE_AUTO_SNI", "false", 26, false},
		{"ISTIO_MULTIROOT_MESH", "true", 31, true},
		{"ISTIO_MULTIROOT_MESH", "false", 31, false},
		{"PILOT_IGNORE_RESOURCES", "", 31, true},
		{"PILOT_VENDOR_FEATURE", "false", 31, true},
		{"PILOT_PUSH_THROTTLE", "50", 31, false},
		{"EXTERNAL_ISTIOD", "true", 31, false},
		{"POD_NAME", "istiod", 31, false},
	} {
		if got := Lookup(test.name).IsLimitation(test.minor, test.value); got != test.want {
			t.Errorf("%s=%s in 1.%d: got %t", test.name, test.value, test.minor, got)
		}
	}
}
