package explain_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
)

// FuzzParseTarget checks that every accepted target has a valid port.
func FuzzParseTarget(f *testing.F) {
	for _, seed := range []string{"cart", "cart.shop:80", "https://shop.example.com/a?b=%20", "grpc://[::1]:9/a.B/C", "tcp://db:99999"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if target, err := explain.ParseTarget(text); err == nil && (target.Port < 0 || target.Port > 65535) {
			t.Errorf("accepted %+v", target)
		}
	})
}
