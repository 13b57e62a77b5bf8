package input_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// files maps paths to their content. An empty content deletes the file.
type files map[string]string

func (f files) write(t *testing.T) {
	t.Helper()
	for name, text := range f {
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.RemoveAll(name))
		if err == nil && text != "" {
			err = os.WriteFile(name, []byte(text), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// commit writes the files to the current directory, which it makes a Git repository.
func (f files) commit(t *testing.T) {
	t.Helper()
	f.write(t)
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for _, args := range []string{"init -q --template=", "add -A", "-c user.name=test -c user.email=test@example.com commit -qm test"} {
		if out, err := exec.CommandContext(t.Context(), "git", strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v: %s", args, err, out)
		}
	}
}

// The expected results in these tables follow docs/inputs.md, docs/verdicts.md and docs/multicluster.md.

func service(name string) string {
	return meshtest.Labeled(meshtest.Object("Service", "shop/"+name, "selector: {app: "+name+"}, ports: [{name: http, port: 80}]"), "team: a")
}

func workload(name string) string { return meshtest.Workload{Name: name}.String() }

var shop = meshtest.Namespaces("shop") + workload("shop/cart") + service("cart")

func snapshotFile(t *testing.T, snap *snapshot.Snapshot) string {
	t.Helper()
	var file strings.Builder
	if err := saved.Write(&file, &saved.Mesh{Snapshot: snap}); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

// sidesOf sets the options that the flags of diff stand for. The live cluster runs shop.
func sidesOf(t *testing.T, flags string) *input.Sides {
	t.Helper()
	s := &input.Sides{}
	s.Loaded, s.Notef = func(*load.Result) {}, func(string, ...any) {}
	s.Live = func(context.Context) (*snapshot.Snapshot, error) { return meshtest.Load(t, shop)[0], nil }
	fields := map[string]any{
		"--base": &s.Base, "--head": &s.Head, "--on": &s.On, "-f": &s.Filenames, "-k": &s.Kustomize, "-R": &s.Recursive, "-n": &s.Namespace,
		"--delete": &s.Delete, "--prune": &s.Prune, "--inject": &s.Inject, "--demo": &s.Demo, "--head-istio-version": &s.HeadVersion,
		"--mesh-config": &s.Istiod.MeshConfig, "--set-env": &s.Istiod.Env,
		"--remote": &s.Remotes, "--base-remote": &s.BaseRemotes, "--head-remote": &s.HeadRemotes,
		// These options have no flag. The settings file sets them.
		"preview": &s.Rendering.Preview, "skip-unchanged": &s.Rendering.SkipUnchanged, "on-from-base": &s.OnFromBase,
		"base-checkout": &s.Rendering.BaseIsCheckout, "head-checkout": &s.Rendering.HeadIsCheckout,
	}
	for flag := range strings.FieldsSeq(flags) {
		name, value, _ := strings.Cut(flag, "=")
		var err error
		switch field := fields[name].(type) {
		case *string:
			*field = value
		case *bool:
			*field = true
		case *[]string:
			*field = append(*field, value)
		case *labels.Selector:
			*field, err = labels.Parse(value)
		case *[]input.Remote:
			*field, err = input.ParseRemotes([]string{value})
		default:
			err = errors.New("unknown flag")
		}
		if err != nil {
			t.Fatalf("%s: %v", flag, err)
		}
	}
	return s
}

func readPair(t *testing.T, s *input.Sides) *input.Pair {
	t.Helper()
	read, err := s.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return read
}

func readSides(t *testing.T, s *input.Sides) (base, head *input.Mesh) {
	t.Helper()
	read := readPair(t, s)
	return read.Base, read.Head
}

// servicesOf lists the Services in namespace shop.
func servicesOf(m *input.Mesh) string {
	if m.Report != nil {
		return "report"
	}
	var names []string
	for cluster, snap := range m.Snapshot.Clusters() {
		for _, svc := range snap.Services {
			if svc.Namespace == "shop" {
				names = append(names, result.InCluster(svc.Name, cluster))
			}
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// row has the expected Services as "before -> after", and a part of the notes, warnings and blocking gaps. If services is
// empty, the message is a part of the error. If the message is empty, there must be none.
type row struct{ flags, services, message string }

func checkSides(t *testing.T, rows []row) {
	t.Helper()
	for _, r := range rows {
		s := sidesOf(t, r.flags)
		var services, messages string
		s.Notef = func(format string, args ...any) { messages += fmt.Sprintf(format, args...) }
		var read *input.Pair
		err := s.Check()
		if err == nil {
			read, err = s.Read(t.Context())
		}
		if err != nil {
			messages = err.Error()
		} else {
			services = servicesOf(read.Base) + " -> " + servicesOf(read.Head)
			messages += problemsOf(read)
		}
		if services != r.services || !strings.Contains(messages, r.message) || r.message == "" && messages != "" {
			t.Errorf("%s: got %q with %q, want %q with %q", r.flags, services, messages, r.services, r.message)
		}
	}
}

func problemsOf(read *input.Pair) (text string) {
	for _, warning := range read.Warnings {
		text += warning.Text
	}
	for _, gap := range read.Head.Snapshot.Gaps {
		if gap.Blocking() {
			text += gap.Text
		}
	}
	return text
}

func enterDirectory(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	files{
		"old/mesh.yaml": shop, "new/mesh.yaml": shop + service("pay"), "pay.yaml": service("pay"), "tax.yaml": service("tax"),
		"nested/shop/mesh.yaml": shop, "empty.yaml": "# nothing\n", "config.yaml": "enableAutoMtls: false\n",
		"mesh.snap": snapshotFile(t, meshtest.Load(t, shop)[0]),
	}.write(t)
}

func TestSides(t *testing.T) {
	enterDirectory(t)
	checkSides(t, []row{
		{"--base=old --head=new", "cart -> cart pay", ""},
		{"--base=new --head=live", "cart pay -> cart", ""},
		{"--base=mesh.snap --head=new", "cart -> cart pay", ""},
		{"-f=pay.yaml", "cart -> cart pay", ""},
		{"--base=mesh.snap -f=pay.yaml", "cart -> cart pay", ""},
		{"--base=new -f=old", "cart pay -> cart pay", "Deleted resources are not detected"},
		{"--on=old -f=pay.yaml", "cart -> cart pay", ""},
		{"--on=live --base=pay.yaml --head=tax.yaml", "cart pay -> cart tax", ""},
		{"--on=new --base=pay.yaml -f=tax.yaml", "cart pay -> cart tax", ""},
		{"--base=old", "", "nothing to compare"},
		{"--base=- -f=-", "", "specified 2 times"},
		{"--base=old --demo=shop", "", "--demo cannot"},
		{"--base=typo --head=new", "", "not a file or directory"},
		{"--base=nested --head=new", "", "use -R"},
		{"--base=old --head=new -f=pay.yaml", "", "-f and -k cannot be used"},
		{"--on=old --base=old --head=new -f=pay.yaml", "", "-f and -k cannot be used"},
		{"-f=mesh.snap", "", "not a snapshot"},
		{"-f=empty.yaml", "", "no objects"},
		{"--on=old", "", "needs a change"},
		{"--on=typo -f=pay.yaml", "", "no such file"},
		{"--on=old --base=mesh.snap --head=new", "", "does not contain manifests"},
		{"--mesh-config=typo", "", "mesh config"},
		{"--base=old --head=new --inject=shp", "", "Available namespaces: shop"},
	})
}

func TestDeletions(t *testing.T) {
	enterDirectory(t)
	checkSides(t, []row{
		{"--base=new --delete=svc/shop/pay", "cart pay -> cart", ""},
		{"--on=new --delete=Services/pay -n=shop", "cart pay -> cart", ""},
		{"preview -f=new --delete=svc/shop/pay", "cart pay -> cart", ""},
		{"preview --on=old -f=pay.yaml --delete=svc/shop/cart", "cart pay -> pay", ""},
		{"--base=new -f=pay.yaml --prune=team=a", "cart pay -> pay", ""},
		{"--base=new -f=pay.yaml --prune=team=b", "cart pay -> cart pay", ""},
		{"--prune=team=a", "", "requires -f"},
		{"--delete=cart", "", "use KIND/NAMESPACE/NAME"},
		{"--delete=svc/pay/cart", "", "Did you mean svc/shop/cart?"},
		{"--delete=vs/shop/cart", "", `no resources of kind "vs"`},
		{"-f=old --delete=svc/shop/cart", "", "also define"},
		{"--base=old --head=new --delete=svc/shop/cart", "", "also require --on"},
	})
}

// The injector reads the Namespace's label, whichever input has the workload.
func TestLayersAreCompletedTogether(t *testing.T) {
	t.Chdir(t.TempDir())
	files{
		"apps/all.yaml":     workload("shop/cart") + service("cart") + meshtest.Namespaces("other"),
		"platform/all.yaml": meshtest.Namespaces("shop") + service("pay"),
	}.commit(t)
	files{"apps/more.yaml": workload("shop/later")}.write(t)
	for flags, want := range map[string]int{
		"--on=apps --base=HEAD -f=platform":                   2,
		"--on=apps --base=HEAD -f=platform on-from-base":      1,
		"preview --on=apps -f=platform --delete=svc/shop/pay": 2,
	} {
		base, head := readSides(t, sidesOf(t, flags))
		for _, side := range []*input.Mesh{base, head} {
			sidecars := slices.DeleteFunc(slices.Clone(side.Snapshot.Pods), func(pod snapshot.Pod) bool {
				return pod.Namespace != "shop" || pod.Proxy == nil || pod.Placeholder()
			})
			if len(sidecars) != want {
				t.Errorf("%s: %s has %d sidecars, want %d", flags, side.Label, len(sidecars), want)
			}
		}
	}
}

// kubectl apply keeps the age, cluster IP, replica count and Helm's label of a stored resource. A new resource is the youngest.
func TestManifestsOnADumpWithoutPods(t *testing.T) {
	t.Chdir(t.TempDir())
	manifests := strings.Replace(workload("shop/cart"), "replicas: 1, ", "", 1) + service("cart")
	dump := strings.NewReplacer("metadata: {namespace", "metadata: {creationTimestamp: '2024-01-01T00:00:00Z', namespace",
		"labels: {team: a}", "creationTimestamp: '2024-01-01T00:00:00Z', labels: {team: a, app.kubernetes.io/managed-by: Helm}",
		"selector: {app", "clusterIP: 10.1.2.3, selector: {app",
		"selector: {matchLabels", "replicas: 3, selector: {matchLabels").Replace(manifests)
	files{"dump.yaml": meshtest.Namespaces("shop") + dump, "own.yaml": manifests + service("pay")}.write(t)
	s := sidesOf(t, "--on=dump.yaml -f=own.yaml")
	s.Idle = input.IdleNone
	_, head := readSides(t, s)
	cart, pay := head.Snapshot.Services[0], head.Snapshot.Services[1]
	if cart.Spec.ClusterIP != "10.1.2.3" || cart.Labels["app.kubernetes.io/managed-by"] != "Helm" || len(head.Snapshot.Pods) != 3 {
		t.Errorf("got cluster IP %s, labels %v and %d pods", cart.Spec.ClusterIP, cart.Labels, len(head.Snapshot.Pods))
	}
	if cart.Created == 0 || pay.Created <= cart.Created {
		t.Errorf("cart was created at %d, and pay at %d", cart.Created, pay.Created)
	}
}

func TestSavedReports(t *testing.T) {
	enterDirectory(t)
	computed, err := audit.Compute(meshtest.Load(t, shop)[0], audit.Options{Details: true})
	if err != nil {
		t.Fatal(err)
	}
	report, err := json.Marshal(computed.Audit)
	if err != nil {
		t.Fatal(err)
	}
	files{
		"scope.json": string(report), "cut.json": string(report[:200]),
		"lint.yaml":   "apiVersion: " + result.APIVersion + "\nkind: LintReport\n",
		"future.yaml": "apiVersion: " + result.APIVersion + "0\nkind: ScopeReport\n",
	}.write(t)
	checkSides(t, []row{
		{"--base=scope.json --head=new", "report -> cart pay", ""},
		{"--base=scope.json -f=new", "", "is a saved report"},
		{"--on=scope.json -f=new", "", "is a saved report"},
		{"-f=scope.json", "", "not a ScopeReport"},
		{"--base=cut.json --head=new", "", "truncated"},
		{"--base=lint.yaml --head=new", "", "saved LintReport"},
		{"--base=future.yaml --head=new", "", "unsupported version"},
	})
}

func TestOneMesh(t *testing.T) {
	enterDirectory(t)
	for flags, want := range map[string]string{
		"": "cart", "-f=new": "cart pay", "-f=nested -R": "cart", "-f=mesh.snap -f=tax.yaml": "cart tax",
		"-f=old --remote=west=pay.yaml": "cart pay@west", "-f=empty.yaml": "no mesh resources found in the input",
	} {
		m, err := sidesOf(t, flags).Options.Read(t.Context())
		got := fmt.Sprint(err)
		if err == nil {
			got = servicesOf(m)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", flags, got, want)
		}
	}
}

func TestControlPlaneFlagsDescribeTheHead(t *testing.T) {
	enterDirectory(t)
	base, head := readSides(t, sidesOf(t, "--base=old -f=pay.yaml --head-istio-version=1.30.0 --mesh-config=config.yaml --set-env=A=b"))
	if o := base.Snapshot.Overrides; o.IstioVersion+o.MeshConfigYAML != "" || len(o.Env) > 0 {
		t.Errorf("the base has overrides %+v", o)
	}
	if o := head.Snapshot.Overrides; o.IstioVersion != "1.30.0" || o.Env["A"] != "b" || !strings.Contains(o.MeshConfigYAML, "enableAutoMtls") {
		t.Errorf("the head has overrides %+v", o)
	}
	if want := "old with pay.yaml, Istio 1.30.0, config.yaml, A=b"; head.Label != want {
		t.Errorf("got label %q, want %q", head.Label, want)
	}
}

func TestUsesNamespace(t *testing.T) {
	enterDirectory(t)
	files{"bare.yaml": strings.Replace(service("cart"), "namespace: shop, ", "", 1), "two.yaml": shop + workload("front/web")}.write(t)
	for flags, want := range map[string]bool{
		"-f=bare.yaml -n=shop": true, "-f=pay.yaml -n=shop": true, "--delete=svc/cart -n=shop": true,
		"-f=bare.yaml": false, "-f=pay.yaml -n=front": false, "-f=two.yaml -n=shop": false,
	} {
		if readPair(t, sidesOf(t, flags)).UsesNamespace != want {
			t.Errorf("%s: want %t", flags, want)
		}
	}
}
