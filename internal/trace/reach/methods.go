package reach

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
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

// methodCache traces a request once for all the methods that its routes and policies treat alike. The flows in the paths
// can therefore have another method. All requests must have the same client and host.
type methodCache map[methodKey][]tracedMethod

type methodKey struct {
	network *dataplane.Network
	request requestKey // without the method
}

type tracedMethod struct {
	method string
	paths  []dataplane.Path
	alike  func(method, other string) bool
}

func (c methodCache) trace(n *dataplane.Network, r dataplane.Request) (paths []dataplane.Path, err error) {
	method, key := MethodOf(&r), methodKey{n, keyOf(&r)}
	if method != OtherMethod && !slices.Contains(commonMethods, method) || r.Header.Get("Access-Control-Request-Method") != "" {
		return n.Trace(r)
	}
	key.request.method = ""
	if i := slices.IndexFunc(c[key], func(t tracedMethod) bool { return t.alike(t.method, method) }); i >= 0 {
		return c[key][i].paths, nil
	}
	alike := n.Analyzer.WatchMethod(func() { paths, err = n.Trace(r) })
	// The next request after a redirect depends on the method.
	if err == nil && !slices.ContainsFunc(paths, func(p dataplane.Path) bool { return p.Outcome.Location != "" }) {
		c[key] = append(c[key], tracedMethod{method, paths, alike})
	}
	return paths, err
}

// Methods returns the methods for which a request changes in the same way as in a difference. The search tries only one
// method of those that the rules treat alike. It returns nil if the methods cannot be listed.
func (c *Comparison) Methods(d *Difference) (methods []string) {
	if d.Request.Scheme.IsGRPC() {
		return []string{http.MethodPost}
	}
	traced := methodCache{}
	alike := func(method string) bool {
		for side, want := range []*Summary{&d.Before, &d.After} {
			r := d.Client.Request(d.Request, side)
			r.Method = method
			paths, err := traced.trace(c.Networks[side], r)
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
