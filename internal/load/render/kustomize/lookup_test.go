package kustomize

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

func TestFailedLookupIsTemporaryWhateverItsText(t *testing.T) {
	p := &plan{build: &Build{Dir: source.Open(fstest.MapFS{}, ".")}}
	for cause, want := range map[error]bool{&net.DNSError{Err: "reworded"}: true, errors.New("cannot resolve the host name"): false} {
		dial := func(context.Context, string, string) (net.Conn, error) { return nil, cause }
		lookups := &lookupRecorder{next: &http.Transport{DialContext: dial}}
		reply, err := lookups.RoundTrip(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://base.test/", http.NoBody))
		if err == nil {
			t.Fatal("the request succeeded", reply.Body.Close())
		}
		failure := p.explain(response{Failure: err.Error(), LookupFailed: lookups.failed.Load()})
		if got := IsTemporary(failure); got != want {
			t.Errorf("IsTemporary(%v) = %t, want %t", failure, got, want)
		}
	}
}
