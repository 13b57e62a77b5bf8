package reach

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/dataplane"
)

// OtherMethod stands for the methods that no rule names. It is a real but rare method, because Envoy rejects unknown ones.
const OtherMethod = "UNBIND"

// commonMethods are tried one by one where the exact set of methods matters.
var commonMethods = []string{
	http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions,
}

// MethodOf returns the method of an HTTP or gRPC request.
func MethodOf(r *dataplane.Request) string {
	if r.Scheme.IsGRPC() {
		return http.MethodPost
	}
	return cmp.Or(r.Method, http.MethodGet)
}

// Methods returns the methods for which a request changes in the same way as in a difference. The search tries only one
// method of those that the rules treat alike. It returns nil if the methods cannot be listed.
func (c *Comparison) Methods(d *Difference) (methods []string) {
	if d.Request.Scheme.IsGRPC() {
		return []string{http.MethodPost}
	}
	alike := func(method string) bool {
		for side, want := range []*Summary{&d.Before, &d.After} {
			r := d.Client.Request(d.Request, side)
			r.Method = method
			paths, err := c.Networks[side].Trace(r)
			if err != nil {
				return true
			}
			if got := Summarize(paths); !got.Equal(want) {
				return false
			}
		}
		return true
	}
	if !d.TestsMethod || alike(OtherMethod) {
		return nil
	}
	methods = []string{MethodOf(&d.Request)}
	for _, method := range commonMethods {
		if method != methods[0] && alike(method) {
			methods = append(methods, method)
		}
	}
	slices.Sort(methods)
	return methods
}
