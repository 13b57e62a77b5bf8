package mesh

import "testing"

// The versions are from the announcements of Istio's patch releases.
// Before 1.30, pilot/pkg/serviceregistry/serviceentry uses labels.Instance.Match, which is false for an empty selector.
func TestBackports(t *testing.T) {
	for name, c := range map[string]struct {
		has   func(Behaviours) bool
		first map[int]int // patch by minor version
	}{
		"empty selector":     {func(b Behaviours) bool { return b.SelectorWithoutLabels }, map[int]int{28: 0, 29: 0, 30: 5, 31: 1}},
		"IPv6 DNS proxy":     {func(b Behaviours) bool { return b.DNSProxyFamily }, map[int]int{31: 1}},
		"buffer limit":       {func(b Behaviours) bool { return b.ClusterBufferLimit }, map[int]int{31: 2}},
		"case of methods":    {func(b Behaviours) bool { return b.AuthzMethodsIgnoreCase }, map[int]int{29: 9, 30: 6, 31: 2}},
		"case of hosts":      {func(b Behaviours) bool { return b.AuthzIgnoresCase }, map[int]int{30: 8, 31: 4}},
		"unhealthy endpoint": {func(b Behaviours) bool { return b.WorkloadHealth }, map[int]int{31: 3}},
		"forward proxy":      {func(b Behaviours) bool { return b.DynamicDNSBalancing }, map[int]int{30: 8, 31: 4}},
		"ipBlocks in HBONE":  {func(b Behaviours) bool { return b.HBONE.SourceAddressState }, map[int]int{30: 8, 31: 4}},
	} {
		c.first[32] = 0
		for minor := 28; minor <= 32; minor++ {
			first, isFixed := c.first[minor]
			for patch := range 10 {
				got := c.has(BehavioursOf(Version{Major: 1, Minor: minor, Patch: patch}))
				if got != (isFixed && patch >= first) {
					t.Errorf("%s in 1.%d.%d: got %t", name, minor, patch, got)
				}
			}
		}
	}
}
