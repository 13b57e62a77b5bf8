package charts

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	username = "reader"
	password = "open-sesame"
	// passwordHash is the bcrypt hash of password.
	passwordHash = "$2b$04$SBIlZgS8ZwQQ36g0ZOjcBOLMrk6ll4arwSE0Dv8yaN6Y8aGdzkmd."
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// clients has the service account that each published version of the chart allows. The mesh's only client is web.
var clients = map[string]string{"1.0.0": "web", "1.0.1": "web", "1.1.0": "nobody", "2.0.0-rc.1": "web"}

func chartArchive(t *testing.T, version string) []byte {
	t.Helper()
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	files := tar.NewWriter(zipped)
	for _, file := range [][2]string{
		{"Chart.yaml", "{apiVersion: v2, name: access, version: " + version + "}"},
		{"templates/policy.yaml", "{apiVersion: security.istio.io/v1, kind: AuthorizationPolicy, metadata: {name: cart}, spec: {" +
			"selector: {matchLabels: {app: cart}}, " +
			"rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/" + clients[version] + "]}}]}]}}"},
	} {
		check(t, files.WriteHeader(&tar.Header{Name: "access/" + file[0], Size: int64(len(file[1]))}))
		_, err := io.WriteString(files, file[1])
		check(t, err)
	}
	check(t, files.Close(), zipped.Close())
	return out.Bytes()
}

func digestOf(data []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(data)) }

// startRegistry runs the CNCF Distribution registry with every version of the chart. It returns the digests by version.
func startRegistry(t *testing.T) (handler http.Handler, digests map[string]string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	address, dir := &url.URL{Scheme: "http", Host: listener.Addr().String()}, t.TempDir()
	config := fmt.Sprintf("{version: 0.1, storage: {filesystem: {rootdirectory: %[1]s}}, http: {addr: %[2]q}, "+
		"auth: {htpasswd: {realm: charts, path: %[1]s/htpasswd}}}", dir, address.Host)
	check(t, listener.Close(), os.WriteFile(filepath.Join(dir, "config.yaml"), []byte(config), 0o600),
		os.WriteFile(filepath.Join(dir, "htpasswd"), []byte(username+":"+passwordHash+"\n"), 0o600))
	registry := exec.CommandContext(t.Context(), "docker-registry", "serve", filepath.Join(dir, "config.yaml"))
	if err := registry.Start(); err != nil {
		t.Fatalf("%v: run .ci/install --long", err)
	}
	t.Cleanup(func() { _ = registry.Wait() }) // the end of the test kills it
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		connection, err := net.Dial("tcp", address.Host)
		if err == nil {
			check(t, connection.Close())
			break
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
	digests = map[string]string{}
	for version := range clients {
		digests[version] = push(t, address.String()+"/v2/team/access", version)
	}
	return httputil.NewSingleHostReverseProxy(address), digests
}

// push follows the OCI Distribution Specification, with the media types of Helm.
func push(t *testing.T, repository, version string) (digest string) {
	t.Helper()
	send := func(method, address, mediaType string, body []byte) (location string) {
		request, err := http.NewRequestWithContext(t.Context(), method, address, bytes.NewReader(body))
		check(t, err)
		request.SetBasicAuth(username, password)
		request.Header.Set("Content-Type", mediaType)
		response, err := http.DefaultClient.Do(request)
		check(t, err)
		if check(t, response.Body.Close()); response.StatusCode >= http.StatusMultipleChoices {
			t.Fatalf("%s %s: %s", method, address, response.Status)
		}
		return response.Header.Get("Location")
	}
	upload := func(mediaType string, data []byte) string {
		location := send(http.MethodPost, repository+"/blobs/uploads/", "", nil)
		send(http.MethodPut, location+"&digest="+digestOf(data), "application/octet-stream", data)
		return fmt.Sprintf(`{"mediaType": %q, "digest": %q, "size": %d}`, mediaType, digestOf(data), len(data))
	}
	manifest := fmt.Appendf(nil, `{"schemaVersion": 2, "config": %s, "layers": [%s]}`,
		upload("application/vnd.cncf.helm.config.v1+json", fmt.Appendf(nil, `{"name": "access", "version": %q}`, version)),
		upload("application/vnd.cncf.helm.chart.content.v1.tar+gzip", chartArchive(t, version)))
	send(http.MethodPut, repository+"/manifests/"+version, "application/vnd.oci.image.manifest.v1+json", manifest)
	return digestOf(manifest)
}

// httpRepository serves every version of the chart below /team, with basic authentication.
func httpRepository(t *testing.T) http.Handler {
	t.Helper()
	files := map[string][]byte{"index.yaml": []byte("apiVersion: v1\nentries:\n  access:\n")}
	for version := range clients {
		name, data := "access-"+version+".tgz", chartArchive(t, version)
		files[name] = data
		files["index.yaml"] = fmt.Appendf(files["index.yaml"], "  - version: %s\n    digest: %x\n    urls: [%s]\n",
			version, sha256.Sum256(data), name)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data, found := files[strings.TrimPrefix(r.URL.Path, "/team/")]
		switch gotUser, gotPassword, _ := r.BasicAuth(); {
		case gotUser != username || gotPassword != password:
			w.WriteHeader(http.StatusUnauthorized)
		case !found:
			w.WriteHeader(http.StatusNotFound)
		default:
			_, _ = w.Write(data) // the client reports a failure
		}
	})
}

// front is a host in front of a repository. It counts requests, and can disturb the downloads of archives.
type front struct {
	host string

	mu            sync.Mutex
	requests      int
	archives      atomic.Int64 // the requests for archives
	throttle, cut int          // the number of archive requests to disturb
}

func startFront(t *testing.T, repository http.Handler) *front {
	t.Helper()
	f := &front{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.requests++
		isArchive := strings.HasSuffix(r.URL.Path, ".tgz") || strings.Contains(r.URL.Path, "/blobs/")
		if isArchive {
			f.archives.Add(1)
		}
		switch {
		case isArchive && f.throttle > 0:
			f.throttle--
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
		case isArchive && f.cut > 0:
			f.cut--
			whole := httptest.NewRecorder()
			repository.ServeHTTP(whole, r)
			w.Header().Set("Content-Length", fmt.Sprint(whole.Body.Len()))
			_, _ = w.Write(whole.Body.Bytes()[:whole.Body.Len()/2]) // the server then closes the connection
		default:
			repository.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	f.host = server.Listener.Addr().String()
	return f
}

func (f *front) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.requests
}
