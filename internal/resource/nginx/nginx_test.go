package nginx

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// A directive applies to its whole block and to nested blocks, wherever it appears in the block.
var scans = []struct {
	config, want string
	setsVersion  bool
}{
	{config: "server { location / { proxy_pass http://api.shop:8080/v1; } }", want: "api.shop:8080"},
	{config: "server {\r\n# proxy_http_version 1.1;\r\nlocation ~ \"a{2}\" { proxy_pass 'http://API$request_uri'; } }", want: "api:80"},
	{config: "location /a { proxy_pass http://a; proxy_http_version 1.1; } location /b { proxy_pass http://b; }", want: "b:80"},
	{config: "server { location / { proxy_pass http://a; } proxy_http_version 1.1; }"},
	{config: "location / { proxy_pass http://pool; } upstream pool { server a:81 weight=2; server unix:/run/b; }", want: "a:81"},
	{config: "http { include mime.types; include conf.d/*; server { location / { proxy_pass http://a; } } }", want: "a:80"},
	{config: "location / { include proxy.conf; proxy_pass http://a; }"},
	{config: "location / { proxy_pass http://${API}:80; } location /b { proxy_pass https://b; } stream { proxy_pass c:53; }"},
	{config: "http { proxy_http_version 1.1; }", setsVersion: true},
	{config: "server { proxy_http_version 1.1; include locations/*; }", setsVersion: true},
}

func TestScan(t *testing.T) {
	for _, c := range scans {
		config := Scan(map[string]string{"nginx.conf": c.config})
		var got []string
		for _, u := range config.Upstreams {
			got = append(got, fmt.Sprint(u.Host, ":", u.Port))
		}
		if strings.Join(got, " ") != c.want || config.SetsVersion != c.setsVersion {
			t.Errorf("%s: got %+v, want %q and SetsVersion %v", c.config, config, c.want, c.setsVersion)
		}
	}
}

func TestVersion(t *testing.T) {
	for name, want := range map[string]bool{
		"nginx:1.26": true, "docker.io/nginxinc/nginx-unprivileged:1.29.6-alpine": true, "nginx:1.9.1@sha256:00": true,
		"nginx:1.29.7": false, "nginx:1.29": false, "nginx:1.30.0": false, "nginx": false, "nginx:alpine": false, "acme/my-nginx:1.2": false,
	} {
		if got := DefaultsToHTTP10(Version(&corev1.PodSpec{Containers: []corev1.Container{{Image: name}}})); got != want {
			t.Errorf("%s: HTTP/1.0 is %v, want %v", name, got, want)
		}
	}
}

func FuzzScan(f *testing.F) {
	for _, c := range scans {
		f.Add(c.config)
	}
	f.Fuzz(func(t *testing.T, config string) {
		for _, u := range Scan(map[string]string{"nginx.conf": config}).Upstreams {
			if u.Host == "" || strings.ContainsAny(u.Host, "$/@") {
				t.Errorf("%q is not a host", u.Host)
			}
		}
	})
}
