package prometheus_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
)

const secret = "s3cr3t"

// readConfig reads a configuration from a directory that also has the file "token".
func readConfig(t *testing.T, text string) (prometheus.HTTPConfig, error) {
	t.Helper()
	dir := t.TempDir()
	for name, content := range map[string]string{"http.yaml": text, "token": secret + "\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return prometheus.ReadHTTPConfig(filepath.Join(dir, "http.yaml"))
}

func mustConfig(t *testing.T, text string) prometheus.HTTPConfig {
	t.Helper()
	config, err := readConfig(t, text)
	if err != nil {
		t.Fatal(err)
	}
	return config
}

func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
		t.Errorf("got %v, want %q without the secret", err, want)
	}
}

func TestErrorsOmitCredentials(t *testing.T) {
	echo := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		http.Error(w, "rejected "+r.Header.Get("Authorization")+r.Header.Get("X-Key")+" "+password, http.StatusUnauthorized)
	}))
	for config, want := range map[string]string{
		"\ufeffauthorization:\r\n  credentials_file: token\r\n":                         "<secret>",
		"basic_auth: {username: me, password: " + secret + "}":                          "<secret>",
		"http_headers: {X-Key: {files: [token]}}":                                       "<secret>",
		"oauth2: {client_id: me, client_secret_file: token, token_url: '" + echo + "'}": "token request failed with status 401",
	} {
		o := optionsFor(t, echo)
		o.HTTP = mustConfig(t, config)
		_, err := readTraffic(t.Context(), o, false)
		checkError(t, err, want)
	}
	for _, config := range []string{
		"%s", "authorization: %s", "authorization: {credentials:%s}", "bearer_token: *%s", "proxy_url: http://a:%s@b:c",
	} {
		_, err := readConfig(t, fmt.Sprintf(config, secret))
		checkError(t, err, "http.yaml is not a valid")
	}
	for _, target := range []string{
		"https://me:%s@example.com", "https://example.com?token=%s", "me:%s@example.com", "https://me:1/%s@example.com",
	} {
		_, err := prometheus.ParseTarget(fmt.Sprintf(target, secret))
		checkError(t, err, "URL")
	}
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	other := serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("another server received %v", r.Header) }))
	o := optionsFor(t, serve(t, http.RedirectHandler(other, http.StatusTemporaryRedirect)))
	o.HTTP = mustConfig(t, "{follow_redirects: true, http_headers: {X-Key: {files: [token]}}}")
	_, err := readTraffic(t.Context(), o, false)
	checkError(t, err, "Redirects are not followed")
}

var selectors = map[string]string{
	`cluster=east`:              `{cluster="east"}`,
	` { a =~ "x|y", b!='p q' }`: `{a=~"x|y",b!="p q"}`,
	`a="x,\"}"`:                 `{a="x,\"}"}`,
	`a=""`:                      `{a=""}`,
	`east`:                      "",
	`cluster=`:                  "",
	`a==b`:                      "",
	`a=~"("`:                    "",
	`a="b"} or up{c="d"`:        "",
}

func TestParseSelector(t *testing.T) {
	for text, want := range selectors {
		if got, err := prometheus.ParseSelector(text); got.String() != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %s, %v, want %q", text, got, err, want)
		}
	}
}

func FuzzParseSelector(f *testing.F) {
	for text := range selectors {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = prometheus.ParseTarget(text) // must not panic
		first, _ := prometheus.ParseSelector(text)
		if second, err := prometheus.ParseSelector(first.String()); err != nil || second.String() != first.String() {
			t.Errorf("%s became %s: %v", first, second, err)
		}
	})
}
