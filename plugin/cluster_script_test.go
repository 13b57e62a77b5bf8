package plugin_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
)

// clusterCommand returns the script command "cluster FILE...", which serves the files' objects from a fake API server.
// Its contexts are prod, the current one, and team, which has the namespace billing. With --as PATTERN, matching paths are forbidden.
func clusterCommand(t *testing.T) func(*testscript.TestScript, bool, []string) {
	assumed := regexp.MustCompile(`(?m)^ *mesh-audit/assumed: .*\n`)
	return func(ts *testscript.TestScript, _ bool, files []string) {
		var documents []string
		for _, file := range files {
			documents = append(documents, strings.TrimPrefix(assumed.ReplaceAllString(ts.ReadFile(file), ""), "---\n"))
		}
		server, config := apistub.New(t, strings.Join(documents, "---\n"))
		server.Fail = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			pattern := r.Header.Get("Impersonate-User")
			denied := pattern != "" && regexp.MustCompile(pattern).MatchString(r.URL.Path)
			return denied && apistub.Refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, "raw error")
		}
		ts.Setenv("KUBECONFIG", ts.MkAbs("kubeconfig"))
		ts.Check(clientcmd.WriteToFile(clientcmdapi.Config{
			Clusters:       map[string]*clientcmdapi.Cluster{"c": {Server: config.Host}},
			Contexts:       map[string]*clientcmdapi.Context{"prod": {Cluster: "c"}, "team": {Cluster: "c", Namespace: "billing"}},
			CurrentContext: "prod",
		}, ts.MkAbs("kubeconfig")))
	}
}
