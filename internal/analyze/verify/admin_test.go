package verify_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/mesh-audit/mesh-audit/internal/analyze/verify"
)

func TestCustomAdminPort(t *testing.T) {
	var execUsesPort atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.Contains(r.URL.Query()["command"], "--debug-port=16000") {
			execUsesPort.Store(true)
		}
		w.WriteHeader(http.StatusForbidden)
	}))
	defer server.Close()
	admin, err := verify.NewAdmin(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	_, err = admin.WithPort(16000).Read(t.Context(), "shop", "web")
	if err == nil || !strings.Contains(err.Error(), "Envoy admin port 16000") || !execUsesPort.Load() {
		t.Errorf("exec uses the port: %t, error: %v", execUsesPort.Load(), err)
	}
}
