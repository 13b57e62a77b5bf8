package explain_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
)

// TestParseTarget: the forms that explain --help lists.
func TestParseTarget(t *testing.T) {
	for text, want := range map[string]explain.Target{
		"http://cart/items?a=b":       {Scheme: "http", Host: "cart", Path: "/items?a=b"},
		"https://shop.example:8443":   {Scheme: "https", Host: "shop.example", Port: 8443, Path: "/"},
		"grpc://cart.shop:9000/S/Get": {Scheme: "grpc", Host: "cart.shop", Port: 9000, Path: "/S/Get"},
		"grpcs://cart.example/S/Get":  {Scheme: "grpcs", Host: "cart.example", Path: "/S/Get"},
		"tcp://[fd00::1]:6379":        {Scheme: "tcp", Host: "fd00::1", Port: 6379, Path: "/"},
		`http://cart/a\b|%zz c`:       {Scheme: "http", Host: "cart", Path: `/a\b|%zz%20c`},
		"cart.shop":                   {Host: "cart.shop", Path: "/"},
		"cart.shop:80":                {Host: "cart.shop", Port: 80, Path: "/"},
		"HTTP://cart/a#top":           {Scheme: "http", Host: "cart", Path: "/a"},
		"http://cart?a=b":             {Scheme: "http", Host: "cart", Path: "/?a=b"},
		"10.0.0.1:80":                 {Host: "10.0.0.1", Port: 80, Path: "/"},
	} {
		got, err := explain.ParseTarget(text)
		if err != nil || got.Scheme != want.Scheme || got.Host != want.Host || got.Port != want.Port || got.Path != want.Path {
			t.Errorf("%s: %+v, %v, want %+v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "http://", "http:///a", "ftp://a", "a:0", "a:65536", "a:b", "http://a b/",
		"http://u@a/", "http://u:p@a/", "http://[::1", "a.b:8080:9", "http://a/\x00",
	} {
		if got, err := explain.ParseTarget(text); err == nil {
			t.Errorf("%q is taken for %+v", text, got)
		}
	}
}
