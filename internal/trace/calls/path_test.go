package calls

import (
	"testing"

	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// TestNormalPath has the facts of Envoy's test/common/http/path_utility_test.cc
// (NormalizeValidPaths, NormalizeCasePath, InvalidPaths, MergeSlashes).
func TestNormalPath(t *testing.T) {
	normalize := &hcmv3.HttpConnectionManager{NormalizePath: wrapperspb.Bool(true)}
	merge := &hcmv3.HttpConnectionManager{MergeSlashes: true}
	unescape := &hcmv3.HttpConnectionManager{PathWithEscapedSlashesAction: hcmv3.HttpConnectionManager_UNESCAPE_AND_FORWARD}
	for _, test := range []struct {
		hcm      *hcmv3.HttpConnectionManager
		in, want string // empty: refused
	}{
		{normalize, "/x/y/z", "/x/y/z"},
		{normalize, "/a/b/../c", "/a/c"},
		{normalize, "/a/b/./c", "/a/b/c"},
		{normalize, "a/b/../c", "/a/c"},
		{normalize, "/a/b/../../../../c", "/c"},
		{normalize, `/a/..\c`, "/c"},
		{normalize, "/%c0%af", "/%c0%af"},
		{normalize, "/%5c%25", "/%5c%25"},
		{normalize, "/a/b/%2E%2E/c", "/a/c"},
		{normalize, "/a/b/%2e./c", "/a/c"},
		{normalize, "/..", "/"},
		{normalize, "/A/B/C", "/A/B/C"},
		{normalize, "/a/%2F%2f/c", "/a/%2F%2f/c"},
		{normalize, "/a/../b?x=../y", "/b?x=../y"},
		{normalize, "/xyz/.%00../abc", ""},
		{normalize, "/a//b", "/a//b"},
		{merge, "", ""},
		{merge, "//", "//"},
		{merge, "a//b/c", "a/b/c"},
		{merge, "/a//b/c/", "/a/b/c/"},
		{merge, "//a/b/c", "/a/b/c"},
		{merge, "/a/b/c//", "/a/b/c/"},
		{merge, "/a////b/c", "/a/b/c"},
		{merge, "/a//b?a=///c", "/a/b?a=///c"},
		{merge, "/a//b?", "/a/b?"},
		{unescape, "/a%2Fb%5c", `/a/b\`}, // Envoy docs: path_with_escaped_slashes_action
		{normalize, "/a#b", "/a"},        // Istio turns off http_reject_path_with_fragment
	} {
		got, problem := normalPath(test.hcm, test.in, 0)
		if problem != "" {
			got = ""
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", test.in, got, test.want)
		}
	}
}
