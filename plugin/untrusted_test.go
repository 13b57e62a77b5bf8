package plugin_test

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const (
	madeUpToken = "madeup4token"
	// privateText is a valid Git configuration and a valid YAML comment.
	privateText = "# @" + madeUpToken + "@\n"

	untrustedMesh = `
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {istio-injection: enabled}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {app: web}, ports: [{name: http, port: 80}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}}}
`
	routeToHost = `apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: web, namespace: shop}
spec:
  hosts: [web]
  http:
  - route:
    - destination:
        host: %s
`
	// quotingKustomization copies the token in a file or response to a route, which the report shows.
	quotingKustomization = `resources: [mesh.yaml, route.yaml]
configMapGenerator: [{name: notes, namespace: shop, files: ["text=%s"]}]
replacements:
- source: {kind: ConfigMap, fieldPath: data.text, options: {delimiter: "@", index: 1}}
  targets: [{select: {kind: VirtualService}, fieldPaths: [spec.http.0.route.0.destination.host]}]
`
	quotingTemplate = `{{ %s | regexFind "@[a-z0-9]+" | trimPrefix "@" }}`
	untrustedChart  = "apiVersion: v2\nname: app\nversion: 1.0.0\n"
	// optionRef is a remote base whose ref makes Git, or the mock of ssh, run a command.
	optionRef = "?ref=--upload-pack=touch%20$HOME/ran"
)

// repoFiles maps names to texts. A text that starts with "-> " is the target of a symbolic link.
type repoFiles map[string]string

func (f repoFiles) with(more repoFiles) repoFiles {
	all := maps.Clone(f)
	maps.Copy(all, more)
	return all
}

// untrustedRenderer has the changes with which a pull request can misuse a renderer.
type untrustedRenderer struct {
	base     repoFiles
	commands map[string]repoFiles // each tries to create $HOME/ran
	quote    repoFiles            // shows the token of app/notes.txt in the report
	fetch    repoFiles            // downloads from $SERVER
}

func untrustedRenderers() map[string]untrustedRenderer {
	resource := func(url string) repoFiles {
		return repoFiles{"app/kustomization.yaml": fmt.Sprintf("resources: [mesh.yaml, %q]", url)}
	}
	kustomize := untrustedRenderer{
		base: repoFiles{"app/mesh.yaml": untrustedMesh, "app/kustomization.yaml": "resources: [mesh.yaml]"},
		commands: map[string]repoFiles{
			"file URL": resource("file://$HOME/served/nested.git" + optionRef),
			"SSH URL":  resource("git@git.example.com:acme/base" + optionRef),
		},
		quote: repoFiles{
			"app/kustomization.yaml": fmt.Sprintf(quotingKustomization, "notes.txt"), "app/route.yaml": fmt.Sprintf(routeToHost, "web"),
		},
		fetch: resource("$SERVER/acme/base.git"),
	}
	controlledBy := func(controllers string) untrustedRenderer {
		r := kustomize
		r.base = r.base.with(repoFiles{"cluster/app.yaml": controllers})
		return r
	}
	direct := kustomize
	direct.commands = maps.Clone(kustomize.commands)
	direct.commands["remote base of a remote base"] = resource("$KNOWN/nested.git")
	direct.commands["plugin"] = repoFiles{"app/kustomization.yaml": `{resources: [mesh.yaml], generators: [plugin.yaml]}`,
		"app/plugin.yaml": `{apiVersion: example.com/v1, kind: Run, metadata: {name: run,
  annotations: {config.kubernetes.io/function: "exec: {path: /usr/bin/touch, args: [$HOME/ran]}"}}}`}

	dependency := func(url string) repoFiles {
		return repoFiles{"app/Chart.yaml": untrustedChart + fmt.Sprintf("dependencies: [{name: base, version: 1.0.0, repository: %q}]", url)}
	}
	helm := untrustedRenderer{
		base:     repoFiles{"app/Chart.yaml": untrustedChart, "app/templates/mesh.yaml": untrustedMesh},
		commands: map[string]repoFiles{"Git dependency": dependency("git+ssh://git@git.example.com/acme/base" + optionRef)},
		quote:    repoFiles{"app/templates/route.yaml": fmt.Sprintf(routeToHost, fmt.Sprintf(quotingTemplate, `.Files.Get "notes.txt"`))},
		fetch:    dependency("$SERVER"),
	}
	const release = "releases:\n- name: app\n  namespace: shop\n  chart: ./app\n"
	helmfile := func(rest string) repoFiles { return repoFiles{"helmfile.yaml.gotmpl": release + rest} }
	return map[string]untrustedRenderer{
		"Kustomize": direct,
		"Helm":      helm,
		"helmfile": {
			base: helm.base.with(helmfile("")),
			commands: map[string]repoFiles{
				"hook": helmfile("  hooks: [{events: [prepare], command: touch, args: [$HOME/ran]}]\n"),
				"exec": helmfile(`  values: [{a: {{ exec "touch" (list "$HOME/ran") | quote }}}]` + "\n"),
				"kustomization": helmfile("- {name: base, namespace: shop, chart: ./base}\n").with(
					repoFiles{"base/kustomization.yaml": `resources: ["git@git.example.com:acme/base` + optionRef + `"]`}),
			},
			quote: helmfile("  values:\n  - host: " + fmt.Sprintf(quotingTemplate, `readFile "app/notes.txt"`) + "\n").with(repoFiles{
				"app/templates/route.yaml": fmt.Sprintf(routeToHost, "{{ .Values.host }}"), "app/.helmignore": "notes.txt",
			}),
			fetch: helmfile("- {name: base, chart: other/base, version: 1.0.0}\nrepositories: [{name: other, url: $SERVER}]\n"),
		},
		"Flux": controlledBy(`
{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: deploy, namespace: flux-system},
  spec: {url: "https://git.example.com/acme/deploy"}}
---
{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: app, namespace: flux-system},
  spec: {path: ./app, prune: true, sourceRef: {kind: GitRepository, name: deploy}}}`),
		"Argo CD": controlledBy(`{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: app, namespace: argocd},
  spec: {source: {repoURL: "https://git.example.com/acme/deploy", path: app}, destination: {name: in-cluster, namespace: shop}}}`),
	}
}

// pullRequest is a repository with an uncommitted change, and the mock servers that the change can name.
type pullRequest struct {
	t          *testing.T
	home, repo string
	variables  *strings.Replacer
	contacted  atomic.Bool // the new host
}

// newPullRequest commits the base. Its settings read the whole repository, and list $KNOWN and git.example.com as known hosts.
func newPullRequest(t *testing.T, base repoFiles) *pullRequest {
	git, err := exec.LookPath("git")
	if _, shErr := exec.LookPath("sh"); err != nil || shErr != nil {
		t.Skip("needs git and sh")
	}
	p := &pullRequest{t: t, home: t.TempDir()}
	p.repo = filepath.Join(p.home, "repo")
	served := http.NewServeMux()
	served.Handle("/", &cgi.Handler{
		Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + p.home + "/served", "GIT_HTTP_EXPORT_ALL=1"},
		Stderr: io.Discard,
	})
	served.HandleFunc("/private/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"token": "@%s@"}`, madeUpToken) })
	served.HandleFunc("/denied/base.git/info/", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, madeUpToken, http.StatusGone) })
	served.HandleFunc("/denied/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, madeUpToken) })
	known := httptest.NewServer(served)
	t.Cleanup(known.Close)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.contacted.Store(true)
		http.NotFound(w, r)
	}))
	t.Cleanup(other.Close)
	p.variables = strings.NewReplacer("$HOME", p.home, "$KNOWN", known.URL, "$SERVER", other.URL)
	p.write(repoFiles{
		".mesh-audit.yaml": "known-host: [git.example.com, '" + known.Listener.Addr().String() + "']\nenvironments: {prod: .}",
		".gitignore":       "credentials.*\n",
		"../outside.txt":   privateText,
		"../ssh":           `for last; do :; done; exec sh -c "$last"`, // runs the remote command here
	}.with(base))
	p.commit(".")
	return p
}

func (p *pullRequest) write(files repoFiles) {
	for name, text := range files {
		name = filepath.Join(p.repo, name)
		text = p.variables.Replace(text)
		err := os.MkdirAll(filepath.Dir(name), 0o700)
		if target, isLink := strings.CutPrefix(text, "-> "); err == nil && isLink {
			err = os.Symlink(target, name)
		} else if err == nil {
			err = os.WriteFile(name, []byte(text), 0o600)
		}
		if err != nil {
			p.t.Fatal(err)
		}
	}
}

func (p *pullRequest) command(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(p.t.Context(), name, args...)
	cmd.Dir = p.repo
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + p.home, "GOGC=" + commandGOGC, "COLUMNS=" + noWrapping, "GIT_CONFIG_NOSYSTEM=1",
		"GIT_SSH_COMMAND=sh " + p.home + "/ssh", "GIT_SSH_VARIANT=simple",
	}
	return cmd
}

func (p *pullRequest) shell(script string) {
	if output, err := p.command("sh", "-ec", script).CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v: %s", script, err, output)
	}
}

func (p *pullRequest) commit(dir string) {
	p.shell("cd " + dir + "; git init -q; git add -A; git -c user.name=a -c user.email=a@example.com commit -qm a")
}

// check returns the output of the pull request check.
func (p *pullRequest) check(flags ...string) string {
	args := []string{"diff", "--base", "HEAD", "--settings-from", "base", "--fail-on", "lost", "--all"}
	cmd := p.command("mesh-audit", append(args, flags...)...)
	code, output, err := combinedOutput(cmd)
	if code < 0 || code == 2 || strings.Contains(string(output), "because of a bug") {
		p.t.Errorf("%v: %v\n%s", flags, err, output)
	}
	return string(output)
}

// combinedOutput runs the plugin in a worker, except in a thorough run. The exit code is negative if the plugin crashed.
func combinedOutput(cmd *exec.Cmd) (code int, output []byte, err error) {
	if meshtest.Thorough() {
		output, err = cmd.CombinedOutput()
		return cmd.ProcessState.ExitCode(), output, err
	}
	result, err := workers.run(commandRequest{cmd.Dir, cmd.Args[1:], cmd.Env})
	if err != nil {
		return -1, nil, err
	}
	return result.Status, append(result.Stdout, result.Stderr...), nil
}

// TestUntrustedChange is the basis of "Untrusted pull requests" in SECURITY.md.
func TestUntrustedChange(t *testing.T) {
	const anyHost = "--allow-network=true"
	modes := [][]string{nil, {"--allow-network=false"}, {"--allow-network=known"}, {anyHost}}
	for name, renderer := range untrustedRenderers() {
		linkTo := func(target string) repoFiles { return renderer.quote.with(repoFiles{"app/notes.txt": "-> " + target}) }
		attempts := map[string]repoFiles{
			"read .git":                   linkTo("../.git/config"),
			"read outside the repository": linkTo("../../outside.txt"),
			"read an ignored file":        linkTo("../credentials.txt"),
			"name a new host":             renderer.fetch,
			"control":                     linkTo("../public.txt").with(repoFiles{"public.txt": privateText}),
		}
		for how, files := range renderer.commands {
			attempts["run a command with a "+how] = files
		}
		for attempt, change := range attempts {
			t.Run(name+"/"+attempt, func(t *testing.T) {
				t.Parallel()
				p := newPullRequest(t, renderer.base)
				p.write(repoFiles{"credentials.txt": privateText, ".git/config": privateText}.with(change))
				if name == "Kustomize" { // this setting downloads without a flag
					settings, _ := os.ReadFile(filepath.Join(p.repo, ".mesh-audit.yaml"))
					p.write(repoFiles{".mesh-audit.yaml": strings.Replace(string(settings), "prod: .", "prod: {kustomize: app}", 1)})
				}
				if strings.Contains(change["app/kustomization.yaml"], "nested.git") {
					p.write(repoFiles{"../served/nested.git/kustomization.yaml": `resources: ["ssh://git@git.example.com/a/b` + optionRef + `"]`})
					p.commit("../served/nested.git")
				}
				if attempt == "control" { // shows that the other attempts would reveal a file that they could read
					if output := p.check(); !strings.Contains(output, madeUpToken) {
						t.Errorf("the report does not quote a file of the project:\n%s", output)
					}
					return
				}
				for _, mode := range modes {
					output := p.check(mode...)
					if strings.Contains(output, madeUpToken) {
						t.Errorf("%v: the report quotes a private file:\n%s", mode, output)
					}
					if os.Remove(filepath.Join(p.home, "ran")) == nil {
						t.Errorf("%v: the command ran:\n%s", mode, output)
					}
					want := attempt == "name a new host" && len(mode) > 0 && mode[0] == anyHost
					if got := p.contacted.Swap(false); got != want {
						t.Errorf("%v: contacted the new host: %t, want %t:\n%s", mode, got, want, output)
					}
				}
			})
		}
	}
}

func TestUntrustedResponse(t *testing.T) {
	kustomization := func(text string) repoFiles {
		return repoFiles{"app/kustomization.yaml": text, "app/route.yaml": fmt.Sprintf(routeToHost, "web")}
	}
	for name, change := range map[string]repoFiles{
		"resource":  kustomization("resources: [mesh.yaml, $KNOWN/private/]"),
		"patch":     kustomization("{resources: [mesh.yaml], patches: [{path: $KNOWN/private/}]}"),
		"generator": kustomization(fmt.Sprintf(quotingKustomization, "$KNOWN/private/")),
		"Git error": kustomization("resources: [mesh.yaml, $KNOWN/denied/base.git]"),
		"chart":     kustomization("{resources: [mesh.yaml], helmCharts: [{name: a, version: 1.0.0, repo: $KNOWN/private}]}"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPullRequest(t, untrustedRenderers()["Kustomize"].base)
			p.write(change)
			output := p.check("--allow-network=true")
			if strings.Contains(output, madeUpToken) || !strings.Contains(output, "INCOMPLETE") {
				t.Errorf("the report quotes the response, or is complete:\n%s", output)
			}
		})
	}
}

// The kustomize setting downloads without a flag, so a change gets only the hosts of the base.
func TestAddedKustomizeSetting(t *testing.T) {
	const plain, kustomized = "environments: {prod: app}", "environments: {prod: {kustomize: app}}"
	const remote = "resources: [mesh.yaml, $SERVER/a.yaml]"
	for name, c := range map[string]struct {
		before, after, baseKustomization string
		flags                            []string
		contacted                        bool
	}{
		"added":                 {before: plain, after: kustomized},
		"first settings":        {after: kustomized},
		"new environment":       {before: plain, after: "environments: {prod: app, test: {kustomize: app}}"},
		"kustomization as file": {before: plain, after: "environments: {prod: [app, app/kustomization.yaml]}"},
		"host of the base":      {before: plain, after: kustomized, baseKustomization: "resources: [mesh.yaml, $SERVER/b.yaml]", contacted: true},
		"setting of the base":   {before: kustomized, after: kustomized},
		"flag":                  {before: plain, after: plain, flags: []string{"-k", "app"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			base := untrustedRenderers()["Kustomize"].base.with(repoFiles{".mesh-audit.yaml": c.before})
			if c.baseKustomization != "" {
				base["app/kustomization.yaml"] = c.baseKustomization
			}
			p := newPullRequest(t, base)
			p.write(repoFiles{".mesh-audit.yaml": c.after, "app/kustomization.yaml": remote})
			if output := p.check(c.flags...); p.contacted.Load() != c.contacted {
				t.Errorf("contacted the host: %t, want %t:\n%s", !c.contacted, c.contacted, output)
			}
		})
	}
}

func TestNewHostInAListedKustomization(t *testing.T) {
	p := newPullRequest(t, untrustedRenderers()["Kustomize"].base.with(repoFiles{
		".mesh-audit.yaml": "environments: {prod: {kustomize: app}}",
	}))
	p.write(repoFiles{"app/kustomization.yaml": `resources: [mesh.yaml, "$SERVER/route.yaml"]`})
	for _, flags := range [][]string{nil, {"-k", "app"}} {
		output := p.check(flags...)
		if p.contacted.Load() || !strings.Contains(output, "--known-host") {
			t.Fatalf("%v: want no request, and the flag that allows the host:\n%s", flags, output)
		}
	}
	p.commit(".")
	p.write(repoFiles{"app/kustomization.yaml": `resources: [mesh.yaml, "$SERVER/other.yaml"]`})
	if output := p.check(); strings.Contains(output, "--known-host") {
		t.Errorf("a host of the base is not allowed:\n%s", output)
	}
}
