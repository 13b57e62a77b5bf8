package prometheus_test

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
)

func service(name, spec string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: obs}, spec: {%s}}", name, spec)
}

func shard(number int, arg string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: p%[1]d, namespace: obs,
  labels: {a: b, operator.prometheus.io/shard: "%[1]d"}}, spec: {containers: [{name: p, args: [%[2]s]}]},
  status: {conditions: [{type: Ready, status: "True"}]}}`, number, arg)
}

func TestDiscovery(t *testing.T) {
	const web = "selector: {a: b}, ports: [{name: reloader, port: 8080}, {name: http-web, port: 9090}]"
	plain := service("prometheus", web)
	thanos := service("thanos-query", "ports: [{name: grpc, port: 10901}, {name: http, port: 10902}]")
	for name, c := range map[string]struct {
		objects, withMetrics []string
		target, config, want string
		ages                 map[string][]time.Duration // of more samples, by backend
		status               int                        // of every proxied request
	}{
		"operator": {
			objects:     []string{service("prometheus-operated", "clusterIP: None, "+web), service("stack-prometheus", web), shard(0, "")},
			withMetrics: []string{"stack-prometheus:9090/proxy", "prometheus-operated:9090/proxy"}, want: "chose obs/stack-prometheus:9090",
		},
		"one of two": {objects: []string{plain, thanos}, withMetrics: []string{"thanos-query:10902/proxy"}, want: "chose obs/thanos-query"},
		"longest history, with a gap": {
			objects: []string{plain, thanos}, want: "chose obs/thanos-query:10902",
			ages: map[string][]time.Duration{"prometheus:9090/proxy": {0, 8 * day, 9 * day}, "thanos-query:10902/proxy": {0, 20 * day}},
		},
		"abandoned store": {
			objects: []string{plain, thanos}, want: "chose obs/thanos-query:10902",
			ages: map[string][]time.Duration{"prometheus:9090/proxy": {5 * day, 30 * day}, "thanos-query:10902/proxy": {0}},
		},
		"forbidden": {objects: []string{plain}, status: http.StatusForbidden, want: "run: kubectl mesh-audit rbac --prometheus auto"},
		"TLS":       {objects: []string{plain}, status: http.StatusBadRequest, want: "requires TLS or a token"},
		"OpenShift": {
			objects: []string{strings.Replace(service("thanos-querier", "ports: [{name: web, port: 9091}]"), "obs", "openshift-monitoring", 1)},
			status:  http.StatusUnauthorized, want: "the URL of the route thanos-querier",
		},
		"equal histories": {
			objects: []string{plain, thanos}, withMetrics: []string{"prometheus:9090/proxy", "thanos-query:10902/proxy"},
			want: "chose obs/prometheus:9090",
		},
		"VictoriaMetrics cluster": {
			objects:     []string{service("vmselect-main", "ports: [{port: 8481}]")},
			withMetrics: []string{"vmselect-main:8481/proxy/select/0/prometheus"}, want: "chose obs/vmselect-main",
		},
		"Mimir tenant": {
			objects: []string{service("mimir-gateway", "ports: [{port: 80}]")}, config: "http_headers: {X-Scope-OrgID: {values: [east]}}",
			withMetrics: []string{"mimir-gateway:80/proxy/prometheus east"}, want: "chose obs/mimir-gateway",
		},
		"route prefix": {
			objects: []string{plain, shard(0, "--web.route-prefix=/p")}, withMetrics: []string{"prometheus:9090/proxy/p"}, want: "chose",
		},
		"other components": {
			objects: []string{service("prometheus-node-exporter", web), service("mimir-store-gateway", web), service("promotions", web)},
			want:    "found no Service of Prometheus",
		},
		"no metrics":  {objects: []string{plain}, want: "obs/prometheus:9090 has no such series"},
		"shards":      {objects: []string{plain, shard(0, ""), shard(1, "")}, want: "only part of the data"},
		"credentials": {objects: []string{plain}, config: "bearer_token: " + secret, want: "a Service that you did not name"},
		"named port":  {objects: []string{service("metrics", web)}, target: "obs/metrics:reloader", want: "chose obs/metrics:8080"},
		"wrong port":  {objects: []string{plain}, target: "obs/prometheus:80", want: "ports (8080, 9090)"},
	} {
		t.Run(name, func(t *testing.T) {
			server, config := apistub.New(t, strings.Join(c.objects, "\n---\n"))
			server.Fail = func(w http.ResponseWriter, r *http.Request, _ int) bool {
				if r.Method != http.MethodGet || r.Header.Get("Authorization") != "" {
					t.Errorf("unexpected request: %s %s %v", r.Method, r.URL, r.Header)
				}
				path, proxied := strings.CutPrefix(r.URL.Path, "/api/v1/namespaces/obs/services/http:")
				backend := strings.TrimSpace(strings.TrimSuffix(path, "/api/v1/query") + " " + r.Header.Get("X-Scope-OrgID"))
				if c.status != 0 && strings.Contains(path, "/proxy/") {
					http.Error(w, `{"message":"refused"}`, c.status)
					return true
				}
				s := &store{samples: map[string][]time.Time{}}
				for _, age := range c.ages[backend] {
					s.samples["web"] = append(s.samples["web"], time.Now().Add(-age-time.Minute))
				}
				if slices.Contains(c.withMetrics, backend) {
					s.samples = oneSample()
				}
				if proxied {
					s.ServeHTTP(w, r)
				}
				return proxied
			}
			o := optionsFor(t, cmp.Or(c.target, "auto"))
			o.HTTP, o.Cluster = mustConfig(t, c.config), func() (*rest.Config, error) { return config, nil }
			client, err := prometheus.Connect(t.Context(), o, prometheus.TrafficMetrics)
			got := fmt.Sprint(err)
			if err == nil {
				got = "chose " + client.Name
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestRequiredRules(t *testing.T) {
	const proxy, forward = "[get] [services/proxy] [http:prometheus:9090]\n", "[create] [pods/portforward] [p0]\n"
	for _, c := range []struct {
		status               int // of the Service proxy
		target, config, want string
	}{
		{http.StatusForbidden, "auto", "", proxy},
		{http.StatusServiceUnavailable, "auto", "", proxy + forward},
		{http.StatusForbidden, "obs/prometheus", "bearer_token: " + secret, forward},
		{http.StatusForbidden, "http://127.0.0.1:1", "", ""},
	} {
		server, config := apistub.New(t, service("prometheus", "selector: {a: b}, ports: [{port: 9090}]")+"\n---\n"+shard(0, ""))
		server.Fail = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			proxied := strings.Contains(r.URL.Path, "/proxy/")
			if proxied {
				http.Error(w, `{"message":"refused"}`, c.status)
			}
			return proxied
		}
		o := optionsFor(t, c.target)
		o.HTTP = mustConfig(t, c.config)
		o.Cluster = func() (*rest.Config, error) { return config, nil }
		rules, err := prometheus.RequiredRules(t.Context(), o)
		got := ""
		for _, rule := range rules["obs"] {
			got += fmt.Sprintln(rule.Verbs, rule.Resources, rule.ResourceNames)
		}
		if err != nil || got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
