package declared_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/declared"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var object = meshtest.Object

func app(name string) string {
	_, short, _ := strings.Cut(name, "/")
	return meshtest.Workload{Name: name}.String() +
		object("Service", name, "selector: {app: "+short+"}", "ports: [{name: http, port: 80, targetPort: 8080}]")
}

// policy returns an AuthorizationPolicy for an application in namespace shop.
func policy(app, action, rules string) string {
	return object("AuthorizationPolicy", "shop/"+app+"-"+strings.ToLower(action), "selector: {matchLabels: {app: "+app+"}}",
		"action: "+action, "rules: ["+rules+"]")
}

const (
	fromWeb = "{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]}"
	ambient = "istio.io/dataplane-mode: ambient"
)

var (
	apps    = meshtest.Namespaces("shop", "edge") + app("shop/web") + app("shop/cart")
	onlyWeb = policy("cart", "ALLOW", fromWeb)
)

func inAmbientMode(text string) string {
	return strings.Replace(text, "istio-injection: enabled", ambient, 1)
}

// networks loads both revisions as diff does, with placeholders for missing resources.
func networks(t *testing.T, before, after string) (base, head *dataplane.Network) {
	t.Helper()
	write := func(text string) string {
		name := filepath.Join(t.TempDir(), "mesh.yaml")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	sides := input.Sides{Base: write(before), Head: write(after)}
	sides.Loaded, sides.Notef = func(*load.Result) {}, t.Logf
	read, err := sides.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	old, current := read.Base, read.Head
	if invalid := slices.Concat(old.Diagnostics, current.Diagnostics); len(invalid) > 0 {
		t.Fatalf("invalid mesh: %+v", invalid)
	}
	base, head = dataplane.New(mesh.New(old.Snapshot)), dataplane.New(mesh.New(current.Snapshot))
	base.AdoptNamespaces(head)
	head.AdoptNamespaces(base)
	return base, head
}

// edit is a change, with the reason why its declaration fails in Istio. The reason is empty if nothing may be reported.
type edit struct {
	name, before, after string
	want                dataplane.Reason
}

func expectReason(t *testing.T, failures []*declared.Failure, err error, want dataplane.Reason) {
	t.Helper()
	if err != nil || (len(failures) == 0) != (want == "") {
		t.Errorf("got %d failures and error %v, want reason %q", len(failures), err, want)
	}
	for _, f := range failures {
		got := f.Reason
		if f.Paths != nil {
			got = dataplane.Worst(f.Paths).Outcome.Reason
		}
		if got != want {
			t.Errorf("%s%s fails with %s %s, want %q", f.Host, f.Request.Path, got, f.Cause.Text, want)
		}
	}
}

func checkRoutes(t *testing.T, common string, edits []edit) {
	t.Helper()
	for _, e := range edits {
		t.Run(e.name, func(t *testing.T) {
			base, head := networks(t, common+e.before, common+e.after)
			failures, err := declared.Routes(t.Context(), base, head)
			expectReason(t, failures, err, e.want)
		})
	}
}
