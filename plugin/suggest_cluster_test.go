package plugin_test

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestSuggestReadsTheClusterOfPrometheus(t *testing.T) {
	manifests := demoYAML(t)
	store := meshtest.Object("Service", "monitoring/prometheus", "ports: [{name: http, port: 9090}]")
	for name, c := range map[string]struct{ cluster, forbidden, flag, header string }{
		"same cluster":       {cluster: manifests, header: "environment prod (mesh.yaml) on context c"},
		"selector":           {cluster: manifests, flag: "--prometheus-selector=cluster=a", header: "because --prometheus-selector"},
		"no role":            {cluster: manifests, forbidden: "/api/v1/pods", header: "because you may not list its Pod resources"},
		"monitoring cluster": {cluster: strings.ReplaceAll(manifests, "shop", "other"), header: "because it runs none of the observed clients"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for file, text := range map[string]string{
				"mesh.yaml": manifests, ".mesh-audit.yaml": "default-environment: prod\nenvironments: {prod: {filename: [mesh.yaml]}}\n",
			} {
				err := os.WriteFile(file, []byte(text), 0o600)
				if err != nil {
					t.Fatal(err)
				}
			}
			serve := func(w http.ResponseWriter, r *http.Request, _ int) bool {
				switch {
				case r.URL.Path == c.forbidden:
					return apistub.Refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, "forbidden")
				case !strings.Contains(r.URL.Path, "/proxy/"):
					return false
				case strings.Contains(r.FormValue("query"), "over_time"):
					fmt.Fprint(w, paymentCalls)
				default:
					fmt.Fprint(w, noSeries)
				}
				return true
			}
			onClusterOf(t, c.cluster+store, serve, "version") // sets KUBECONFIG
			status, stdout, stderr := runWithHeader(t, strings.Fields("suggest -n shop --prometheus monitoring/prometheus:9090 "+c.flag)...)
			if status != 0 || !strings.Contains(strings.Join(strings.Fields(stdout), " "), c.header) {
				t.Errorf("exit code %d, want 0 and %q:\n%s%s", status, c.header, stdout, stderr)
			}
		})
	}
}

func TestContextThatFitsTwoEnvironments(t *testing.T) {
	manifests := demoYAML(t)
	t.Chdir(t.TempDir())
	for file, text := range map[string]string{
		"prod.yaml": manifests, "staging.yaml": manifests,
		".mesh-audit.yaml": "default-environment: prod\nenvironments:\n" +
			"  prod: {filename: [prod.yaml], traffic: [prod.json]}\n  staging: {filename: [staging.yaml]}\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	serve := func(w http.ResponseWriter, r *http.Request, _ int) bool {
		switch {
		case !strings.Contains(r.URL.Path, "/proxy/"):
			return false
		case strings.Contains(r.FormValue("query"), "over_time"):
			fmt.Fprint(w, paymentCalls)
		default:
			fmt.Fprint(w, noSeries)
		}
		return true
	}
	onClusterOf(t, manifests+meshtest.Object("Service", "monitoring/prometheus", "ports: [{name: http, port: 9090}]"), serve, "version")
	for _, flags := range []string{"--update .", "--save-traffic prod.json"} {
		args := strings.Fields("suggest -n shop --prometheus monitoring/prometheus:9090 " + flags)
		status, _, stderr := run(t, args...)
		if status != 2 || !strings.Contains(stderr, "--environment prod") {
			t.Errorf("%s: exit code %d, want 2 and --environment:\n%s", flags, status, stderr)
		}
	}
	confirmed := strings.Fields("suggest --prometheus monitoring/prometheus:9090 --save-traffic prod.json --environment prod")
	status, _, stderr := run(t, confirmed...)
	if status != 0 || !strings.Contains(stderr, "Saved the traffic") {
		t.Errorf("--environment: exit code %d, want 0:\n%s", status, stderr)
	}
}
