package download

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

func archiveOf(t testing.TB, version string) []byte {
	t.Helper()
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	files, text := tar.NewWriter(zipped), "{name: app, version: "+version+"}"
	headerErr := files.WriteHeader(&tar.Header{Name: "app/Chart.yaml", Size: int64(len(text))})
	_, textErr := files.Write([]byte(text))
	if err := errors.Join(headerErr, textErr, files.Close(), zipped.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// fakeNetwork gives test servers host names and addresses. Every connection goes to one loopback server.
type fakeNetwork struct {
	*http.ServeMux
	server   *httptest.Server
	cacheDir string

	mu       sync.Mutex
	dialed   []string
	requests []string // HOST/PATH, followed by the user name if there is one
}

var fakeAddresses = map[string]string{
	"charts.test": "203.0.113.1", "cdn.test": "203.0.113.2", "a.internal": "10.0.0.1", "b.internal": "10.0.0.2",
}

func newFakeNetwork(t *testing.T) *fakeNetwork {
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"} {
		t.Setenv(name, "")
	}
	for _, name := range []string{"HELM_REPOSITORY_CONFIG", "HELM_REGISTRY_CONFIG", "DOCKER_CONFIG"} {
		t.Setenv(name, filepath.Join(t.TempDir(), "config"))
	}
	n := &fakeNetwork{ServeMux: http.NewServeMux(), cacheDir: t.TempDir()}
	n.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, _, _ := r.BasicAuth()
		n.mu.Lock()
		n.requests = append(n.requests, strings.TrimSpace(r.Host+r.URL.Path+" "+user))
		n.mu.Unlock()
		n.ServeHTTP(w, r)
	}))
	t.Cleanup(n.server.Close)
	return n
}

func (n *fakeNetwork) client() *Client {
	c := &Client{CacheDir: n.cacheDir}
	c.network.maxWait = time.Millisecond
	c.network.lookUp = func(_ context.Context, host string) ([]netip.Addr, error) {
		ip, err := netip.ParseAddr(fakeAddresses[host])
		return []netip.Addr{ip}, err
	}
	c.network.dial = func(_ context.Context, _, address string) (net.Conn, error) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.dialed = append(n.dialed, address)
		return net.Dial("tcp", n.server.Listener.Addr().String())
	}
	return c
}

func (n *fakeNetwork) file(pattern string, data []byte) {
	n.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(data) })
}

func (n *fakeNetwork) index(host, location, digest string) {
	n.file(host+"/index.yaml", fmt.Appendf(nil, "entries: {app: [{version: 1.0.0, digest: %q, urls: [%q]}]}", digest, location))
}

var pinned = Reference{Name: "app", Version: "1.0.0", Repository: "http://charts.test"}

func expect(t *testing.T, c *Client, ref Reference, want string) Archive {
	t.Helper()
	archive, err := c.Get(t.Context(), ref)
	if err != nil && !strings.Contains(err.Error(), want) || err == nil && archive.Version != want {
		t.Errorf("%+v: got version %q and error %v, want %q", ref, archive.Version, err, want)
	}
	return archive
}

func TestSelectVersion(t *testing.T) {
	published := []string{"latest", "1.2.0", "v1.10.0", "1.11.0-rc.1", "2.0.0+a", "3"}
	for wanted, want := range map[string]string{
		"1.2.0": "1.2.0", "1.2": "1.2.0", "1.x": "v1.10.0", "1.10.0": "v1.10.0", "*": "2.0.0+a", ">=1.0.0-0 <2.0.0-0": "1.11.0-rc.1",
		"latest": "latest", "4.x": "", "nonsense": "",
	} {
		got := ""
		if i, err := selectVersion(published, wanted); err == nil {
			got = published[i]
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", wanted, got, want)
		}
	}
}

func TestHost(t *testing.T) {
	for address, want := range map[string]string{
		"https://User:p@Charts.test:443/a": "charts.test", "oci://r.test:5000/a": "r.test:5000", "git@github.com:a/b": "github.com",
		"github.com/a/b?ref=x@y": "github.com", "https://known.test@other.test/": "other.test", "https://a.test#@b.test": "a.test",
		"http://[::1]:81": "[::1]:81",
	} {
		if got := Host(address); got != want {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
}

func TestCacheReplacesDamagedEntries(t *testing.T) {
	n, data := newFakeNetwork(t), archiveOf(t, "1.0.0")
	n.index("charts.test", "app.tgz", checksum(data))
	n.file("/app.tgz", data)
	file := expect(t, n.client(), pinned, "1.0.0").File
	for _, c := range []struct {
		name     string
		edit     func() error
		requests int
	}{
		{"intact", func() error { return nil }, 0},
		{"another archive", func() error { return os.WriteFile(file, archiveOf(t, "2.0.0"), 0o600) }, 2},
		{"written by helm pull", func() error { return os.Remove(file + receiptSuffix) }, 0},
		{"truncated by helm pull", func() error { return os.Truncate(file, int64(len(data)-4)) }, 2},
	} {
		if err := c.edit(); err != nil {
			t.Fatal(err)
		}
		n.requests = nil
		expect(t, n.client(), pinned, "1.0.0")
		if stored, _ := os.ReadFile(file); len(n.requests) != c.requests || !bytes.Equal(stored, data) {
			t.Errorf("%s: got requests %v, want %d and the published archive", c.name, n.requests, c.requests)
		}
	}
}

func TestFailures(t *testing.T) {
	data := archiveOf(t, "1.0.0")
	status := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
	}
	declare := func(length int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", fmt.Sprint(length))
			_, _ = w.Write(data[:10])
		}
	}
	for _, c := range []struct {
		fail            http.HandlerFunc
		times, attempts int
		want            string
	}{
		{status(429), 3, 4, "1.0.0"},
		{status(503), 9, 4, "503 Service Unavailable"},
		{status(404), 1, 1, "404 Not Found"},
		{status(401), 1, 1, `Add credentials with "helm repo add`},
		{declare(len(data)), 1, 2, "1.0.0"},
		{declare(len(data)), 9, 4, "closed before the download was complete"},
		{declare(10), 1, 1, "does not match the digest"},
		{declare(maxArchiveBytes + 1), 1, 1, "limit of 64 MiB"},
	} {
		n := newFakeNetwork(t)
		n.index("charts.test", "app.tgz", checksum(data))
		n.HandleFunc("/app.tgz", func(w http.ResponseWriter, r *http.Request) {
			if len(n.requests)-1 <= c.times {
				c.fail(w, r)
			} else {
				_, _ = w.Write(data)
			}
		})
		client := n.client()
		if _, err := client.Get(t.Context(), pinned); IsTemporary(err) != (c.times > maxRetries) {
			t.Errorf("%v: temporary is %t", err, IsTemporary(err))
		}
		if expect(t, client, pinned, c.want); len(n.requests)-1 != c.attempts {
			t.Errorf("%s: got %d attempts, want %d", c.want, len(n.requests)-1, c.attempts)
		}
	}
}

func TestRetriesTakeTurns(t *testing.T) {
	policy := &retryPolicy{maxWait: time.Minute}
	for i := range MaxParallel {
		_, _ = policy.Retry(0, &http.Response{StatusCode: http.StatusTooManyRequests}, nil)
		if wait := time.Until(policy.lastTurn); wait < time.Duration(i)*time.Second {
			t.Errorf("request %d waits only %s", i, wait)
		}
	}
	limited := &http.Response{StatusCode: http.StatusTooManyRequests}
	if wait, _ := (&retryPolicy{maxWait: time.Minute}).Retry(2, limited, nil); wait < 4*time.Second {
		t.Errorf("the third retry waits only %s", wait)
	}
	if wait, _ := policy.Retry(0, nil, os.ErrDeadlineExceeded); wait < 0 {
		t.Error("a timeout is not retried")
	}
}

func TestTimeLimit(t *testing.T) {
	n := newFakeNetwork(t)
	n.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	c := n.client()
	c.timeout = 20 * time.Millisecond
	expect(t, c, pinned, "time limit")
}

func TestCredentialsStayOnTheirHost(t *testing.T) {
	for _, c := range []struct{ location, pass, user string }{
		{"http://cdn.test/app.tgz", "false", ""}, {"http://cdn.test/app.tgz", "true", " me"}, {"redirect.tgz", "true", ""},
	} {
		n, location := newFakeNetwork(t), c.location
		config := "repositories: [{url: 'http://charts.test/', username: me, password: p, pass_credentials_all: " + c.pass + "}]"
		if err := os.WriteFile(os.Getenv("HELM_REPOSITORY_CONFIG"), []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
		n.index("charts.test", location, "")
		n.Handle("/redirect.tgz", http.RedirectHandler("http://cdn.test/app.tgz", http.StatusFound))
		n.file("cdn.test/app.tgz", archiveOf(t, "1.0.0"))
		expect(t, n.client(), pinned, "1.0.0")
		if n.requests[0] != "charts.test/index.yaml me" || n.requests[len(n.requests)-1] != "cdn.test/app.tgz"+c.user {
			t.Errorf("%s: got requests %q", location, n.requests)
		}
	}
}

func TestPublicHostCannotLeadToPrivateAddress(t *testing.T) {
	for _, c := range []struct{ from, to, want string }{
		{"charts.test", "b.internal", errPrivateAddress.Error()},
		{"charts.test", "10.0.0.2", errPrivateAddress.Error()},
		{"charts.test", "[::ffff:10.0.0.2]", errPrivateAddress.Error()},
		{"charts.test", "cdn.test", "1.0.0"},
		{"a.internal", "b.internal", "1.0.0"},
	} {
		target := "http://" + c.to + "/app.tgz"
		for _, location := range []string{target, "redirect.tgz"} {
			n := newFakeNetwork(t)
			n.index(c.from, location, "")
			n.Handle("/redirect.tgz", http.RedirectHandler(target, http.StatusFound))
			n.file("/app.tgz", archiveOf(t, "1.0.0"))
			expect(t, n.client(), Reference{Name: "app", Repository: "http://" + c.from}, c.want)
			if dialed := strings.Contains(fmt.Sprint(n.dialed), "10.0.0.2"); dialed != (c.from == "a.internal") {
				t.Errorf("%+v: connected to %v", c, n.dialed)
			}
		}
	}
	for address, want := range map[string]bool{
		"127.0.0.1": true, "169.254.1.1": true, "100.64.0.1": true, "fd00::1": true, "64:ff9b::a00:1": true, "::": true, "2001:db8::1": false,
	} {
		if isPrivate(netip.MustParseAddr(address)) != want {
			t.Errorf("%s: want private = %t", address, want)
		}
	}
}

func TestRegistry(t *testing.T) {
	n, digests := newFakeNetwork(t), map[string]string{}
	n.file("/v2/team/app/tags/list", []byte(`{"tags": ["1.0.0", "1.1.0_b", "2.0.0", "latest"]}`))
	for tag, version := range map[string]string{"1.0.0": "1.0.0", "1.1.0_b": "1.1.0+b", "2.0.0": "2.0.0", "latest": "1.5.0"} {
		data := archiveOf(t, version)
		manifest := fmt.Appendf(nil, `{"layers": [{"mediaType": %q, "digest": "sha256:%s", "size": %d}]}`,
			chartLayers[0], checksum(data), len(data))
		digests[tag] = "sha256:" + checksum(manifest)
		n.file("/v2/team/app/blobs/sha256:"+checksum(data), data)
		for _, name := range []string{tag, digests[tag]} {
			n.HandleFunc("/v2/team/app/manifests/"+name, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
				_, _ = w.Write(manifest)
			})
		}
	}
	n.HandleFunc("/v2/team/app/manifests/listed", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/vnd.oci.image.index.v1+json")
		fmt.Fprintf(w, `{"manifests": [{"mediaType": "application/vnd.oci.image.manifest.v1+json", "digest": %q}]}`, digests["1.0.0"])
	})
	for ref, want := range map[Reference]string{
		{Name: ":1.1.0_b"}: "1.1.0+b", {Name: ":listed"}: "1.0.0",
		{}: "2.0.0", {IsTag: true}: "1.5.0", {Version: "1.x"}: "1.1.0+b", {Version: "*", TagFilter: `^1\.0`}: "1.0.0",
		{Version: "2.0.0", Digest: digests["1.0.0"]}: "1.0.0", {Version: "1.0.0@" + digests["2.0.0"]}: "2.0.0",
		{Version: "3.0.0"}: "does not have this chart version",
	} {
		ref.Name, ref.Repository, ref.PlainHTTP = "team/app"+ref.Name, "oci://charts.test", true
		expect(t, n.client(), ref.Normalized(), want)
	}
	expect(t, n.client(), Reference{Name: "app", Version: "5.0.0", Repository: "oci://charts.test"}, "HTTP response to HTTPS client")
}

func TestIndexLayouts(t *testing.T) {
	const text = "apiVersion: v1\nentries:\n  a:\n  - version: 9.0.0\n  app:\n  - version: 1.0.0\n\n# comment\n    urls:\n    - x\n" +
		"  - {version: 2.0.0}\n  b: []\ngenerated: now\n"
	want := []indexEntry{{Version: "1.0.0", URLs: []string{"x"}}, {Version: "2.0.0"}}
	for _, layout := range []string{
		text, strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "  ", "    "), strings.Replace(text, "app:", `"app":`, 1),
		`{"entries": {"app": [{"version": "1.0.0", "urls": ["x"]}, {"version": "2.0.0", "description": "\ud83d\ude80"}]}}`,
	} {
		layout = strings.NewReplacer("        urls", "      urls", "        - x", "      - x").Replace(layout)
		if lines, ok := (&index{text: []byte(layout)}).section("ap"); len(lines) > 0 || !ok && layout[0] != '{' {
			t.Errorf("%q: a missing chart needs more parsing", layout)
		}
		if got, err := (&index{text: []byte(layout)}).versions("app"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %v, %v", layout, got, err)
		}
	}
}

// FuzzResponses checks that an entry always has a URL, and that a verified archive always has a version.
func FuzzResponses(f *testing.F) {
	f.Add([]byte("apiVersion: v1\nentries:\n  app:\n  - {version: 1.0.0, urls: [a]}\n"))
	f.Add(archiveOf(f, "1.0.0"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if entry, err := (&index{text: data}).lookUp(pinned); err == nil && len(entry.URLs) == 0 {
			t.Error("no URL")
		}
		if version, err := Verify(data); err == nil && version == "" {
			t.Error("no version")
		}
	})
}

// TestRegistryToken follows the token flow of public registries, with the credentials of "helm registry login".
func TestRegistryToken(t *testing.T) {
	n := newFakeNetwork(t)
	config := `{"auths": {"charts.test": {"username": "me", "password": "p"}}}`
	if err := os.WriteFile(os.Getenv("HELM_REGISTRY_CONFIG"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	n.file("/token", []byte(`{"token": "granted"}`))
	n.HandleFunc("/v2/", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer granted" {
			_, _ = w.Write([]byte(`{"tags": ["1.0.0"]}`))
			return
		}
		w.Header().Set("Www-Authenticate", `Bearer realm="http://charts.test/token",service="charts"`)
		w.WriteHeader(http.StatusUnauthorized)
	})
	expect(t, n.client(), Reference{Name: "app", Version: "2.x", Repository: "oci://charts.test", PlainHTTP: true}, "no published version")
	if !slices.Contains(n.requests, "charts.test/token me") {
		t.Errorf("got requests %q", n.requests)
	}
}

func TestArchiveURL(t *testing.T) {
	n := newFakeNetwork(t)
	for _, name := range []string{"app-1.2.0.tgz", "latest.tgz"} {
		n.file("charts.test/files/"+name, archiveOf(t, "1.2.0"))
		expect(t, n.client(), Reference{Name: name, Repository: "http://charts.test/files"}.Normalized(), "1.2.0")
	}
}

func TestSelectLayer(t *testing.T) {
	layers := []ocispec.Descriptor{{MediaType: "first"}, {MediaType: "second"}}
	for selector, want := range map[string]int{"": -1, FirstLayer: 0, "second": 1, "third": -1} {
		if got := (&registry{layer: selector}).selectLayer(layers); got != want {
			t.Errorf("%q: got layer %d, want %d", selector, got, want)
		}
	}
}
