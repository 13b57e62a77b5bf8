package expect_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/expect"
)

// FuzzReadFile checks that every accepted test has a client, a request and a location.
func FuzzReadFile(f *testing.F) {
	f.Add("calls:\n- from: shop/web\n  call: http://cart/\n  headers: {a: b}\n  expect: {answeredBy: [cart, cart/v1]}\n")
	f.Add("calls:\n- &a {from: a/b, call: 'c:80', expect: {status: 404 NR}}\n- *a\n---\n")
	f.Fuzz(func(t *testing.T, text string) {
		tests, err := expect.Read("f", strings.NewReader(text))
		for _, test := range tests {
			if err == nil && (test.From == "" || test.Call == "" || test.Source.Line < 1) {
				t.Errorf("accepted %+v", test)
			}
		}
	})
}
