package plugin_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"google.golang.org/grpc"

	"github.com/mesh-audit/mesh-audit/plugin"
)

// TestOutputHoldsSchema checks what the commands print for the demo mesh
// against the schemas that docs/ publishes.
func TestOutputHoldsSchema(t *testing.T) {
	dump := filepath.Join(t.TempDir(), "dump.json")
	const nothing = `{"configs": [{"@type": "type.googleapis.com/envoy.admin.v3.ListenersConfigDump"}]}`
	if err := os.WriteFile(dump, []byte(nothing), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		schema string
		status int
		args   []string
	}{
		{"scope", plugin.ExitOK, []string{"scope", "--demo", "-o", "json"}},
		{"scope", plugin.ExitOK, []string{"scope", "--demo", "-o", "json", "--resources"}},
		{"scope", plugin.ExitOK, []string{"scope", "--demo", "-o", "json", "--details"}},
		{"scope", plugin.ExitOK, []string{"scope", "--demo", "-o", "json", "-n", "nowhere"}},
		{"push", plugin.ExitOK, []string{"scope", "--demo", "-o", "json", "--pushes", "demo"}},
		{"growth", plugin.ExitOK, []string{"scope", "--demo", "-o", "json", "--since", "../testdata/compat/6b97970a/mesh.snap"}},
		{"access", plugin.ExitOK, []string{"access", "--demo", "-o", "json"}},
		{"capacity", plugin.ExitOK, []string{"capacity", "--demo", "-o", "json", "--what-if", "replicas=9"}},
		{"history", plugin.ExitOK, []string{"capacity", "--series", "throttled=../testdata/series/istiod-throttled.csv,../testdata/series/istiod-connections.json", "-o", "json"}},
		{"fit", plugin.ExitOK, []string{"capacity", "fit", "--series", "connections=../testdata/series/morning-connections.csv,memory=../testdata/series/morning-memory.csv", "--demo", "-o", "json"}},
		{"fairness", plugin.ExitOK, []string{"capacity", "apf", "--demo", "-o", "json"}},
		{"simulation", plugin.ExitOK, []string{"capacity", "simulate", "connections=x200", "--demo", "-o", "json"}},
		{"explain", plugin.ExitOK, []string{"explain", "shop/cart-v1", "http://catalog:8080/", "-H", "x-preview: true", "--demo", "-o", "json"}},
		{"explain", plugin.ExitYes, []string{"explain", "edge/ingress", "https://shop.example.com/invoice", "--demo", "-o", "json"}},
		{"explain", plugin.ExitYes, []string{"explain", "shop/cart-v1", "outbound|9000||payment.billing.svc.cluster.local", "--demo", "-o", "json"}},
		{"explain", plugin.ExitYes, []string{"explain", "edge/ingress", "https://shop.example.com/invoice", "--saw", "NC", "--cost", "--demo", "-o", "json"}},
		{"explain", plugin.ExitOK, []string{"explain", "shop/cart-v1", "--demo", "-o", "json"}},
		{"host", plugin.ExitOK, []string{"explain", "--host", "payment.billing", "--demo", "-o", "json"}},
		{"lint", plugin.ExitYes, []string{"lint", "--demo", "-o", "json"}},
		{"verify", plugin.ExitYes, []string{"verify", "cart-v1-c688f88c4-00000", "-n", "shop", "--demo", "-o", "json", "--config-dump", dump}},
		{"verify", plugin.ExitUnread, []string{"verify", "-n", "shop", "--demo", "-o", "json", "--xds", noADS(t)}},
	} {
		schema, err := jsonschema.NewCompiler().Compile("../docs/" + c.schema + "-report.schema.json")
		if err != nil {
			t.Fatal(err)
		}
		status, out, errs := run(t, c.args...)
		if status != c.status {
			t.Fatalf("%v: exit status %d\n%s", c.args, status, errs)
		}
		doc, err := jsonschema.UnmarshalJSON(strings.NewReader(out))
		if err != nil {
			t.Fatal(err)
		}
		if err := schema.Validate(doc); err != nil {
			t.Errorf("%v: %v", c.args, err)
		}
	}
}

// noADS is the address of a gRPC server that is no istiod.
func noADS(t *testing.T) string {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}
