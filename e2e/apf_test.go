package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
)

// fair is what the tests read of a FairnessReport.
type fair struct {
	Askers []struct {
		Name     string
		Requests []struct{ FlowSchema, PriorityLevel string }
	}
	Levels []map[string]any
	Used   []struct{ FlowSchema, PriorityLevel string }
}

func fairnessOf(t *testing.T, kubeconfig string, args ...string) *fair {
	t.Helper()
	out := &fair{}
	if err := json.Unmarshal([]byte(mustAudit(t, kubeconfig, append([]string{"capacity", "apf", "-o", "json"}, args...)...).stdout), out); err != nil {
		t.Fatal(err)
	}
	return out
}

// predicted and used are the FlowSchemas and levels of our own requests, each once.
func (f *fair) predicted() []string {
	var out []string
	for _, a := range f.Askers {
		if a.Name != "you" {
			continue
		}
		for _, r := range a.Requests {
			out = append(out, r.FlowSchema+" "+r.PriorityLevel)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (f *fair) used() []string {
	var out []string
	for _, u := range f.Used {
		out = append(out, u.FlowSchema+" "+u.PriorityLevel)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// TestPriorityLevels: the API server's headers name the level that is predicted, with its
// own objects and with those that -o yaml prints.
func TestPriorityLevels(t *testing.T) {
	kinds, config := shipped(t)
	rules := append(kinds.Rules, kinds.Rules[0])
	rules[len(rules)-1].APIGroups = []string{"flowcontrol.apiserver.k8s.io"}
	rules[len(rules)-1].Resources = []string{"flowschemas", "prioritylevelconfigurations"}
	person := grant(t, small, "apf-person", rules, config.Rules, "")
	for kubeconfig, want := range map[string]string{small.kubeconfig: "exempt exempt", person: "global-default global-default"} {
		f := fairnessOf(t, kubeconfig)
		if !slices.Equal(f.predicted(), f.used()) || !slices.Contains(f.used(), want) {
			t.Errorf("predicted: %q, named in headers: %q, want %s", f.predicted(), f.used(), want)
		}
	}
	objects := filepath.Join(t.TempDir(), "own.yaml")
	if err := os.WriteFile(objects, []byte(mustAudit(t, person, "capacity", "apf", "-o", "yaml", "--isolate", "me").stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	kubectl(t, small.kubeconfig, "apply", "-f", objects)
	defer kubectl(t, small.kubeconfig, "delete", "-f", objects)
	uid, server := kubectl(t, small.kubeconfig, "get", "flowschema", "mesh-audit", "-o=jsonpath={.metadata.uid}"), passThroughAs(t, person)
	eventually(t, "the API server to use the FlowSchema", func() bool {
		response := httptest.NewRecorder()
		server.ServeHTTP(response, httptest.NewRequest(http.MethodGet, pods, nil))
		return response.Header().Get("X-Kubernetes-PF-FlowSchema-UID") == uid
	})
	if f := fairnessOf(t, person); !slices.Equal(f.predicted(), f.used()) || !slices.Equal(f.used(), []string{"mesh-audit mesh-audit"}) {
		t.Fatalf("predicted: %q, named in headers: %q", f.predicted(), f.used())
	}
	if err := os.WriteFile(objects+"2", []byte(mustAudit(t, person, "capacity", "apf", "-o", "yaml").stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	kubectl(t, small.kubeconfig, "apply", "--dry-run=server", "-f", objects+"2")
}

// TestDefaultPriorityLevels: what is assumed without a cluster is what an API server makes.
func TestDefaultPriorityLevels(t *testing.T) {
	of := func(f *fair) []map[string]any {
		for _, l := range f.Levels {
			delete(l, "assumed")
		}
		return f.Levels
	}
	if real, assumed := of(fairnessOf(t, small.kubeconfig)), of(fairnessOf(t, small.kubeconfig, "--demo")); !reflect.DeepEqual(real, assumed) {
		t.Errorf("the API server's: %v\nassumed: %v", real, assumed)
	}
}
