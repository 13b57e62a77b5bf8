package reach

import (
	"fmt"
	"hash/maphash"
	"maps"
	"net/http"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// requestKey is equal for equal requests from one client to one host.
type requestKey struct {
	scheme               dataplane.Scheme
	address              netip.Addr
	method, path, header string
}

func keyOf(r *dataplane.Request) requestKey {
	key := requestKey{scheme: r.Scheme, address: r.Source.Address, method: r.Method, path: r.Path}
	if len(r.Header) > 0 {
		key.header = fmt.Sprintf("%q", r.Header)
	}
	return key
}

// choosesAddress reports whether a client can have any address, because it has no pod.
func choosesAddress(r *dataplane.Request) bool { return r.Source.External || r.Source.Namespace == "" }

// withForgedAddress moves a request's client address to X-Forwarded-For, which sidecars trust.
func withForgedAddress(r dataplane.Request, client dataplane.Source) dataplane.Request {
	header := http.Header{"X-Forwarded-For": {r.Source.Address.String()}}
	maps.Copy(header, r.Header)
	r.Source, r.Header = client, header
	return r
}

// addressVariants returns a request from each client address that the destination's ztunnel distinguishes.
func addressVariants(t *Trace) (variants []dataplane.Request) {
	if !choosesAddress(&t.Request) {
		return nil
	}
	for _, p := range slices.Concat(t.Paths...) {
		for _, step := range p.Steps {
			if step.Authorization == nil || step.Flow.Origin != nil {
				continue
			}
			r := t.Request
			for _, r.Source.Address = range step.Authorization.ClientAddresses() {
				variants = append(variants, r)
			}
		}
	}
	return variants
}

// withDetails returns a request with the method, query, headers and client address of a variant.
func withDetails(r dataplane.Request, variant *calls.Call) dataplane.Request {
	r.Method, r.Path, r.Header, r.Source.Address = variant.Method, variant.Path, variant.Header, variant.Source.Addr()
	if r.Scheme.IsGRPC() { // the scheme implies both
		r.Method, r.Header = "", r.Header.Clone()
		r.Header.Del("Content-Type")
	} else if r.Method == http.MethodGet {
		r.Method = ""
	}
	return r
}

// backendProtocols reports whether a gateway routes a request to a gRPC port, and to any other
// port. A gateway's own port does not show which of the two its clients use.
func backendProtocols(t *Trace) (grpc, other bool) {
	if !t.Request.Source.External || !t.Request.Scheme.IsHTTP() {
		return false, false
	}
	for _, paths := range t.Paths {
		for i := range paths {
			if port := paths[i].BackendPort(); port != nil {
				grpc, other = grpc || port.Protocol == mesh.GRPC, other || port.Protocol != mesh.GRPC
			}
		}
	}
	return grpc, other
}

func asGRPC(r dataplane.Request) dataplane.Request {
	scheme := dataplane.GRPC
	if r.Scheme.IsTLS() {
		scheme = dataplane.GRPCS
	}
	r.Scheme, r.Method, r.Path = scheme, "", calls.GRPCPath(r.Path)
	return r
}

var seed = maphash.MakeSeed()

func mix[T comparable](digest uint64, value T) uint64 {
	return maphash.Comparable(seed, [2]uint64{digest, maphash.Comparable(seed, value)})
}

// decisionsOf returns a digest of the routes and policy rules that matched a request in each mesh.
func decisionsOf(t *Trace) uint64 {
	type decision struct {
		stage calls.Stage
		index int
		rule  string
	}
	digest := mix(0, t.Request.Scheme)
	for _, paths := range t.Paths {
		for i := range paths {
			digest = mix(digest, paths[i].Outcome.Reason)
			for proxy := range paths[i].Proxies() {
				for _, step := range proxy.Envoy.Steps {
					digest = mix(digest, decision{step.Stage, step.Index, step.Rule})
				}
			}
		}
	}
	return digest
}

func succeeds(paths []dataplane.Path) bool {
	return slices.ContainsFunc(paths, func(p dataplane.Path) bool { return p.Outcome.Succeeded() })
}

// assumeAllowed returns a trace in which the requests that a policy denies are delivered instead.
// Failures before that policy then still appear as differences.
func assumeAllowed(t *Trace) *Trace {
	assumed := &Trace{Request: t.Request, isAssumed: true}
	for _, paths := range t.Paths {
		paths = slices.Clone(paths)
		for i := range paths {
			if paths[i].Outcome.Reason == dataplane.DeniedByPolicy {
				paths[i].Outcome = dataplane.Outcome{}
			}
		}
		assumed.Paths = append(assumed.Paths, paths)
	}
	return assumed
}
