package charts

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

const mesh = `
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {istio-injection: enabled}}}
---
{apiVersion: v1, kind: Service, metadata: {name: cart, namespace: shop}, spec: {selector: {app: cart}, ports: [{name: http, port: 80}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: cart, namespace: shop}, spec: {selector: {matchLabels: {app: cart}},
  template: {metadata: {labels: {app: cart}}, spec: {containers: [{name: app, image: cart}]}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {serviceAccountName: web, containers: [{name: app, image: web}]}}}}
`

// user has a Git repository, credentials for one host and an empty cache. Git is the only program on the PATH.
type user struct {
	*testing.T
	*front
	scheme, home string
}

func newUser(t *testing.T, scheme string, repository http.Handler) *user {
	u := &user{T: t, front: startFront(t, repository), scheme: scheme, home: t.TempDir()}
	git, err := exec.LookPath("git")
	check(t, err, os.Mkdir(filepath.Join(u.home, "bin"), 0o700), os.Symlink(git, filepath.Join(u.home, "bin", "git")))
	u.logIn(password)
	u.write("repo/mesh.yaml", mesh)
	return u
}

func (u *user) write(name, text string) {
	name = filepath.Join(u.home, name)
	check(u.T, os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600))
}

func (u *user) url() string { return u.scheme + "://" + u.host + "/team" }

// logIn writes what "helm repo add" and "docker login" write.
func (u *user) logIn(password string) {
	u.write("helm/repositories.yaml",
		fmt.Sprintf("repositories: [{name: team, url: %q, username: %s, password: %s}]", u.url(), username, password))
	u.write(".docker/config.json",
		fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, u.host, base64.StdEncoding.EncodeToString([]byte(username+":"+password))))
}

func (u *user) release(url, version string) {
	u.write("repo/release.yaml", fmt.Sprintf(`
{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {name: team, namespace: shop}, spec: {url: %q}}
---
{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: access, namespace: shop},
  spec: {chart: {spec: {chart: access, version: %q, sourceRef: {kind: HelmRepository, name: team}}}}}`, url, version))
}

func (u *user) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = filepath.Join(u.home, "repo")
	cmd.Env = []string{"HOME=" + u.home, "HELM_CONFIG_HOME=" + u.home + "/helm", "PATH=" + u.home + "/bin", "COLUMNS=10000"}
	return cmd
}

func (u *user) commit() {
	for _, args := range []string{"init -q", "add -A", "-c user.name=a -c user.email=a@example.com commit -qm change"} {
		check(u.T, u.command("git", strings.Fields(args)...).Run())
	}
}

// diff checks the exit code and output of a comparison with the last commit.
func (u *user) diff(code int, want string) {
	u.Helper()
	plugin, _ := filepath.Abs("../../bin/kubectl-mesh_audit") // running it reports any error
	cmd := u.command(plugin, "diff", "--base", "HEAD", "-f", ".", "-R", "--fail-on", "lost", "--allow-network=known")
	output, err := cmd.CombinedOutput()
	if text := string(output); cmd.ProcessState.ExitCode() != code || !strings.Contains(text, want) || strings.Contains(text, password) {
		u.Errorf("got %v, want exit code %d and %q:\n%s", err, code, want, output)
	}
}

// scenarios start from a commit with version 1.0.0.
var scenarios = map[string]func(u *user, repository http.Handler){
	"range": func(u *user, _ http.Handler) {
		u.release(u.url(), "~1.0.0")
		u.diff(0, "resolves to version 1.0.1")
		u.release(u.url(), "*")
		u.diff(1, "resolves to version 1.1.0")
	},
	"dependency": func(u *user, _ http.Handler) {
		wrap := func(version string) {
			u.write("repo/wrapper/Chart.yaml", fmt.Sprintf(
				"{apiVersion: v2, name: wrapper, version: 1.0.0, dependencies: [{name: access, version: %q, repository: %q}]}", version, u.url()))
		}
		u.write("repo/release.yaml", "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: access}, "+
			"spec: {destination: {namespace: shop}, source: {path: wrapper}}}")
		wrap("1.0.0")
		u.commit()
		wrap("1.x")
		u.diff(1, "resolves to version 1.1.0")
	},
	"wrong credentials": func(u *user, _ http.Handler) {
		u.logIn("wrong")
		u.diff(0, "401 Unauthorized. Check the credentials")
		u.release(u.url(), "1.1.0")
		u.diff(3, "401 Unauthorized")
	},
	"429": func(u *user, _ http.Handler) {
		u.throttle = 2
		u.release(u.url(), "1.1.0")
		u.diff(1, "403")
	},
	"cut download": func(u *user, _ http.Handler) {
		u.cut = 8 // every attempt for both versions
		u.release(u.url(), "1.1.0")
		u.diff(3, "closed before the download was complete")
		u.mu.Lock()
		u.cut = 1
		u.mu.Unlock()
		u.diff(1, "403")
	},
	"two runs at once": func(u *user, _ http.Handler) {
		u.release(u.url(), "1.1.0")
		var runs sync.WaitGroup
		for range 2 {
			runs.Go(func() { u.diff(1, "403") })
		}
		runs.Wait()
		downloads := u.archives.Load() // the digest of a newly selected version is checked on every run
		if u.diff(1, "403"); u.archives.Load() != downloads {
			u.Error("a third run did not use the cache")
		}
		u.commit()
		before := u.count()
		if u.diff(0, "No difference"); u.count() != before {
			u.Error("the repository was contacted for a cached version that both revisions use")
		}
	},
	"new host": func(u *user, repository http.Handler) {
		other := startFront(u.T, repository)
		u.release(u.scheme+"://"+other.host+"/team", "1.0.0")
		if u.diff(3, "does not allow the host "+other.host); other.count() > 0 {
			u.Error("the new host was contacted")
		}
	},
}

func TestDownloads(t *testing.T) {
	registry, digests := startRegistry(t)
	for scheme, repository := range map[string]http.Handler{"oci": registry, "http": httpRepository(t)} {
		for name, scenario := range scenarios {
			t.Run(scheme+"/"+name, func(t *testing.T) {
				u := newUser(t, scheme, repository)
				u.release(u.url(), "1.0.0")
				u.commit()
				scenario(u, repository)
			})
		}
	}
	t.Run("oci/digest", func(t *testing.T) {
		u := newUser(t, "oci", registry)
		pin := func(version string) {
			u.write("repo/release.yaml", fmt.Sprintf(`
{apiVersion: source.toolkit.fluxcd.io/v1, kind: OCIRepository, metadata: {name: access, namespace: shop},
  spec: {url: "%s/access", ref: {tag: 1.0.0, digest: %q}}}
---
{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: access, namespace: shop},
  spec: {chartRef: {kind: OCIRepository, name: access}}}`, u.url(), digests[version]))
		}
		pin("1.0.0")
		u.commit()
		pin("1.0.1")
		u.diff(0, "resolves to version 1.0.1")
		pin("1.1.0")
		u.diff(1, "resolves to version 1.1.0")
	})
}
