package kustomize

import (
	"errors"
	"net"
	"net/http"
	"sync/atomic"
)

// lookupError is the error of a build in which a host name did not resolve.
type lookupError struct{ error }

// lookupRecorder records failed DNS lookups before Kustomize reduces their errors to text.
type lookupRecorder struct {
	next   http.RoundTripper
	failed atomic.Bool
}

// RoundTrip implements http.RoundTripper.
func (r *lookupRecorder) RoundTrip(request *http.Request) (*http.Response, error) {
	reply, err := r.next.RoundTrip(request)
	if errors.As(err, new(*net.DNSError)) {
		r.failed.Store(true)
	}
	return reply, err
}
