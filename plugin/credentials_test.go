package plugin_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

const (
	// unmaskedRelease has a credential in every field that can have one. Each contains the word planted.
	unmaskedRelease = compatDir + "be0c01d6/"
	plantedMesh     = unmaskedRelease + "credentials.yaml"
	// earlierMasksMesh has the credentials that its release showed, and ordinary values that it masked.
	earlierMasksMesh = compatDir + "2229a98f/masks.yaml"
	planted          = "PLANTED"
)

func inTempDir(t *testing.T, name, text string) string {
	t.Helper()
	return filepath.Join(repository{name: text}.write(t, t.TempDir()), name)
}

func snapshotFile(t *testing.T, input string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mesh.snap")
	if status, _, stderr := run(t, "snapshot", "-f", input, "-o", file); status != 0 {
		t.Fatal(stderr)
	}
	return file
}

// writtenTexts returns the content of all files in a directory. It unpacks snapshots.
func writtenTexts(t *testing.T, dir string) (texts []string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, file := range files {
		text := readText(t, file)
		if strings.HasSuffix(file, ".snap") {
			zip, err := gzip.NewReader(bytes.NewReader([]byte(text[len("\x8fMESHSNAP")+1:])))
			if err != nil {
				t.Fatal(err)
			}
			plain, _ := io.ReadAll(zip)
			text = string(plain)
		}
		texts = append(texts, text)
	}
	return texts
}

func TestNoOutputHasACredential(t *testing.T) {
	manifests := readText(t, plantedMesh)
	rotated := inTempDir(t, "rotated.yaml", strings.ReplaceAll(manifests, "-old-", "-new-"))
	invalid := inTempDir(t, "invalid.yaml", strings.NewReplacer("https://ci:", "ftp://ci:", "key-of-cart", "key-of-cart%", "regex)", "regex",
		"[PLANTED-old-claim]", "PLANTED-old-claim").Replace(manifests))
	tests := inTempDir(t, "tests.yaml", "calls: [{from: shop/web, call: 'http://cart.shop/', headers: {x-admin-token: PLANTED-old-match}, "+
		"expect: {answeredBy: cart, request: {headers: {x-api-key: PLANTED-wrong}}}}]")
	const request = "explain shop/web http://cart.shop/?api_key=PLANTED-old-query -H x-api-key:PLANTED-sent"
	commands := []string{
		"scope -f IN", "scope -f IN -o json --resources --details", "scope -f IN -o html", "scope -f IN --host cart.shop",
		"scope -f IN web -n shop -o wide", "scope -f " + rotated + " --since " + unmaskedRelease + "credentials.snap",
		"lint -f IN", "lint -f IN -o sarif", "lint -f " + invalid, "access -f IN", "access -f IN -o json", "access -f IN -o markdown",
		"test --write cart.shop --write web.shop --write-failing -f IN", "test " + tests + " -f IN", "test " + tests + " -f IN -o json",
		request + " -f IN -v", request + " -f IN -o json", "explain shop/web http://partner.example:8000/login -f IN",
		"explain shop/web http://cart.shop/ -H x-api-key:PLANTED-sent -f IN",
		"suggest -f IN", "suggest -f IN --declared-only -o yaml",
		"suggest -f IN --ambient --force --all", "suggest -f IN --ambient --force -o json",
		"suggest -f IN --ambient --force -o html", "capacity -f IN -o json", "snapshot -f IN -o OUT/mesh.snap",
		"snapshot -f " + invalid + " -o OUT/invalid.snap",
		"diff --base IN --head " + rotated + " --all --report-dir OUT", "diff --base IN --head " + rotated + " -o json",
		"diff --base IN --head " + rotated + " --fail-on lost --accepted OUT --accept rotated",
		"diff --base " + unmaskedRelease + "credentials.json --head " + rotated + " --all --report-dir OUT",
		"verify web -n shop -f IN --config-dump ../testdata/verify/cart.json",
	}
	earlier := readText(t, earlierMasksMesh)
	mistyped := inTempDir(t, "mistyped.yaml", strings.Replace(earlier, "[{name: x-team, value: PLANTED-old-42}]", "team=PLANTED-old-42", 1))
	otherKeys := inTempDir(t, "other.yaml", strings.ReplaceAll(earlier, "-old-", "-new-"))
	patched := repository{"kustomization.yaml": "patches:\n- patch: |\n    kind: Service\n    spec: {a: PLANTED\n"}.write(t, t.TempDir())
	for _, command := range []string{
		"snapshot -f MESH -o OUT/mesh.snap", "snapshot -f " + compatDir + "2229a98f/masks.snap -o OUT/mesh.snap", "access -f MESH -o json",
		"diff MESH " + otherKeys + " --all --report-dir OUT", "diff MESH " + mistyped + " -o json", "lint -f " + patched,
		"test --write cart.shop --write-failing -f MESH", "explain shop/web http://cart.shop/hooks/PLANTED-old-x4Zt9Lw2Vb8N -f MESH -v",
	} {
		commands = append(commands, strings.Replace(command, " MESH", " "+earlierMasksMesh, 1))
	}
	leak := regexp.MustCompile(`(?i).{0,80}` + planted + `.{0,40}`)
	for i, input := range []string{plantedMesh, unmaskedRelease + "credentials.snap"} {
		for _, command := range commands {
			if i > 0 && (!strings.Contains(command, " IN") || strings.HasPrefix(command, "diff")) {
				continue
			}
			dir := t.TempDir()
			args := strings.Fields(strings.NewReplacer(" IN", " "+input, " OUT", " "+dir).Replace(command))
			status, stdout, stderr := run(t, args...)
			if status == 2 {
				t.Errorf("%s: %s", command, stderr)
			}
			for _, text := range append(writtenTexts(t, dir), stdout, stderr) {
				if strings.Contains(strings.ToUpper(text), planted) {
					t.Errorf("%s, from %s: %s", command, input, leak.FindString(text))
				}
			}
		}
	}
}

func TestRoutesAndCollectorsHideCredentials(t *testing.T) {
	app, _, _ := strings.Cut(readText(t, plantedMesh), "---\napiVersion: networking.istio.io")
	mesh := inTempDir(t, "mesh.yaml", app+`---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: cart, namespace: shop}
spec:
  hosts: [cart]
  http: [{match: [{headers: {x-gate: {exact: Planted-42}}}], route: [{destination: {host: cart}}]}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: cart, namespace: shop}
spec: {rules: [{when: [{key: "request.headers[x-gate]", values: [Planted-42]}]}]}
`)
	config := inTempDir(t, "config.yaml", "extensionProviders: [{name: otel, opentelemetry: "+
		"{service: cart.shop.svc.cluster.local, port: 8080, http: {headers: [{name: x-team, value: planted}]}}}]")
	dir := t.TempDir()
	saved := filepath.Join(dir, "mesh.snap")
	m := outageMesh{T: t}
	m.expect(passes, "", "snapshot", "-f", mesh, "--mesh-config", config, "-o", saved)
	m.expect(passes, "", "explain", "shop/web", "http://cart.shop/", "-H", "x-gate: Planted-42", "-f", saved)
	m.expect(breaks, "404", "explain", "shop/web", "http://cart.shop/", "-H", "x-gate: Planted-43", "-f", saved)
	_, tests, _ := run(t, "test", "--write", "cart.shop", "-f", mesh)
	for _, text := range append(writtenTexts(t, dir), tests) {
		if !strings.Contains(text, "REDAC~") || strings.Contains(text, "Planted") || strings.Contains(text, "planted") {
			t.Errorf("%q", text)
		}
	}
}

func TestConfigurationHasTheRealCredentials(t *testing.T) {
	for _, command := range []string{"scope web -n shop -o envoy", "complete"} {
		_, stdout, stderr := run(t, append(strings.Fields(command), "-f", plantedMesh)...)
		if strings.Contains(stdout, "REDACTED") || !strings.Contains(stdout, "PLANTED-old-script") {
			t.Errorf("%s:\n%s%s", command, stdout, stderr)
		}
	}
}

func TestSnapshotIsPrivate(t *testing.T) {
	info, err := os.Stat(snapshotFile(t, plantedMesh))
	if err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Error(info, err)
	}
}

func TestCompatUnmaskedFiles(t *testing.T) {
	m := outageMesh{T: t}
	current := snapshotFile(t, plantedMesh)
	for _, saved := range []string{unmaskedRelease + "credentials.snap", compatDir + "format19/credentials.snap"} {
		m.expect(passes, "No difference", "diff", saved, plantedMesh, "--fail-on", "any")
		m.expect(passes, "No difference", "diff", current, saved, "--fail-on", "any")
		m.expect(passes, "", "explain", "shop/cart", "http://cart.shop/", "-H", "x-admin-token: PLANTED-old-match", "-f", saved)
		m.expect(breaks, "403", "explain", "shop/cart", "http://cart.shop/", "-H", "x-admin-token: PLANTED-new-match", "-f", saved)
	}
	const report = unmaskedRelease + "credentials.json"
	for _, other := range []string{plantedMesh, current, currentReport(t, plantedMesh)} {
		m.expect(passes, "No difference", "diff", report, other, sizeCheck)
		m.expect(passes, "No difference", "diff", other, report, sizeCheck)
	}
	rotated := inTempDir(t, "rotated.yaml", strings.Replace(readText(t, plantedMesh), "-old-exact", "-new-exact", 1))
	var d result.Diff
	_, stdout, _ := run(t, "diff", report, rotated, "-o", "json")
	if err := json.Unmarshal([]byte(stdout), &d); err != nil || len(d.Inputs) != 1 || len(d.Inputs[0].Fields) != 1 || d.Summary.Changed != 1 {
		t.Errorf("one key is rotated, but %d proxies and these inputs change: %+v (%v)", d.Summary.Changed, d.Inputs, err)
	}
}

// outcomes returns what the commands decide about a mesh and a change, without any names or values.
func outcomes(t *testing.T, base, head string, requests [][]string) (list []string) {
	t.Helper()
	_, size, _ := run(t, "scope", "-f", base, "-o", "jsonpath={.mesh.totals.bytes}")
	_, rules, _ := run(t, "lint", "-f", base, "-o", "jsonpath={.findings[*].rule}")
	status, _, _ := run(t, "diff", base, head, "--fail-on", "lost,admitted,rerouted")
	list = []string{"size " + size, "lint " + rules, fmt.Sprint("diff ", status)}
	for _, request := range requests {
		status, _, _ = run(t, append([]string{"explain", "shop/web", "-f", base}, request...)...)
		list = append(list, fmt.Sprint("explain ", status))
	}
	return list
}

// The same mesh with a standard header and ordinary paths of the same length is not masked, so it has the expected results.
func TestMaskingChangesNoResult(t *testing.T) {
	masked := strings.NewReplacer("NAME", "x-api-token", "ONE", "q7x4Zt9Lw2Vb8Nc5",
		"UPPER", "Q7X4ZT9LW2VB8NC5", "TWO", "p3y8Ws2Mq7Xc4Bn9", "START", "q7x")
	ordinary := strings.NewReplacer("NAME", "accept-tags", "ONE", "Ordersofthisday1",
		"UPPER", "ORDERSOFTHISDAY1", "TWO", "Paymentsofaweek2", "START", "Ord")
	app, _, _ := strings.Cut(readText(t, plantedMesh), "---\napiVersion: networking.istio.io")
	random := rand.New(rand.NewPCG(3, 4))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	value := func() string { return pick("sk_live_", "sk_test_") + pick("alpha", "alphabet") }
	wildcard := func() string { return pick(value(), value(), value()+"*", "sk_live_*", "sk_*", "*_alpha", "*") }
	condition := func() string {
		return pick("exact: "+value(), "prefix: "+value(), "prefix: sk_live_", "regex: 'sk_live_[a-z]+'", "regex: '"+value()+"|"+value()+"'")
	}
	route := func() string {
		first := pick("directResponse: {status: 503}", "route: [{destination: {host: cart}}], headers: {request: {set: {NAME: "+value()+"}}}")
		return "---\napiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: cart, namespace: shop}\nspec:\n" +
			"  hosts: [cart]\n  http:\n  - {match: [{headers: {NAME: {" + condition() + "}}}], " + first + "}\n" +
			"  - {match: [{headers: {NAME: {" + condition() + "}}}], route: [{destination: {host: cart}}]}\n" +
			"  - {route: [{destination: {host: cart}}]}\n"
	}
	policy := func() string {
		return "---\napiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: cart, namespace: shop}\nspec:\n" +
			"  action: " + pick("ALLOW", "ALLOW", "DENY") + "\n  selector: {matchLabels: {app: cart}}\n" +
			"  rules: [{to: [{operation: {ports: ['8080']}}], when: [{key: 'request.headers[NAME]', " + pick("values", "values", "notValues") +
			": ['" + wildcard() + "', '" + wildcard() + "']}]}]\n"
	}
	path := func() string { return "/in/" + pick("ONE", "ONE", "UPPER", "TWO") }
	pathRoute := func() string {
		uri := pick("exact: "+path(), "prefix: "+path(), "prefix: /in/START", "regex: '/in/[a-zA-Z0-9]+'", "regex: '/in/[A-Z0-9]+'")
		rewrite := pick("", "rewrite: {uri: "+path()+"}, ", `rewrite: {uriRegexRewrite: {match: '^/in/(\w+)$', rewrite: '/to/\1'}}, `)
		return "---\napiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: cart, namespace: shop}\nspec:\n" +
			"  hosts: [cart]\n  http:\n  - {match: [{uri: {" + uri + "}, ignoreUriCase: " + pick("true", "false") + "}], " + rewrite +
			"route: [{destination: {host: cart}}]}\n  - {directResponse: {status: 503}}\n"
	}
	pathPolicy := func() string {
		return "---\napiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: cart, namespace: shop}\nspec:\n" +
			"  selector: {matchLabels: {app: cart}}\n  rules: [{to: [{operation: {paths: ['" + path() + "', '" +
			pick(path()+"*", "/to/ONE", "/in/START*") + "']}}]}]\n"
	}
	distinct := map[string]bool{}
	for i := range 32 {
		if i == 16 {
			route, policy = pathRoute, pathPolicy
		}
		routes, rules := route(), policy()
		base, head := app+routes+rules, app+pick(routes, route())+pick(rules, policy(), policy())
		values := []string{value(), value() + "x"}
		sent := func(names *strings.Replacer) [][]string {
			return [][]string{
				{names.Replace("http://cart.shop/in/ONE"), "-H", names.Replace("NAME: " + values[0])},
				{names.Replace("http://cart.shop/in/UPPER"), "-H", names.Replace("NAME: " + values[1])},
			}
		}
		write := func(text string, names *strings.Replacer) string {
			return inTempDir(t, "mesh.yaml", names.Replace(text))
		}
		want := outcomes(t, write(base, ordinary), write(head, ordinary), sent(ordinary))
		distinct[want[2]] = true
		maskedBase, maskedHead := write(base, masked), write(head, masked)
		if got := outcomes(t, maskedBase, maskedHead, sent(masked)); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q for\n%s\nand\n%s", got, want, base[len(app):], head[len(app):])
		}
		got := outcomes(t, snapshotFile(t, maskedBase), maskedHead, sent(masked))
		if got[2] == fmt.Sprint("diff ", noVerdict) && base != head { // a new pattern can need a value that only the snapshot had
			got[2] = want[2]
		}
		for j := 3; j < len(got) && strings.Contains(base, "ignoreUriCase: true"); j++ {
			if got[j] == fmt.Sprint("explain ", noVerdict) { // a mask does not show whether a request has its value in another case
				got[j] = want[j]
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with a snapshot, got %q, want %q for\n%s\nand\n%s", got, want, base[len(app):], head[len(app):])
		}
	}
	if len(distinct) < 2 {
		t.Errorf("every change has the same verdict: %v", distinct)
	}
}
