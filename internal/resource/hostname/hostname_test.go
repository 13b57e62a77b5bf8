package hostname_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

func TestHosts(t *testing.T) {
	for _, c := range []struct {
		a, b            string
		overlap, within bool
	}{
		{"a.example.com", "a.example.com", true, true},
		{"a.example.com", "*.example.com", true, true},
		{"*.example.com", "a.example.com", true, false},
		{"*.a.example.com", "*.example.com", true, true},
		{"*.example.com", "*.a.example.com", true, false},
		{"*", "x", true, false},
		{"x", "*", true, true},
		{"a.b", "b", false, false},
		{"", "*", true, true},
		{"*.com", "*.org", false, false},
	} {
		if got := hostname.Overlap(c.a, c.b); got != c.overlap {
			t.Errorf("Overlap(%q, %q) = %t", c.a, c.b, got)
		}
		if got := hostname.Within(c.a, c.b); got != c.within {
			t.Errorf("Within(%q, %q) = %t", c.a, c.b, got)
		}
	}
	best, ok := hostname.MostSpecific("a.b.example.com", []string{"*", "*.example.com", "*.b.example.com", "c.b.example.com"})
	if best != "*.b.example.com" || !ok {
		t.Errorf("MostSpecific = %q, %t", best, ok)
	}
}
