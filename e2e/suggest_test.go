package e2e

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// rollout describes three weeks of metrics.
type rollout struct {
	calls     []call
	late      call   // began three days ago
	unscraped string // a namespace
}

// call has a client as NAMESPACE/WORKLOAD, and a Service as NAME.NAMESPACE.
type call struct{ metric, client, service string }

var demoRollout = rollout{
	calls: []call{
		{httpRequests, "shop/checkout-v1", "payment.billing"},
		{httpRequests, "shop/cart-v1", "payment.billing"}, // its Sidecar omits this host
		{httpRequests, "billing/invoice-v1", "ledger.billing"},
		{tcpConnections, "billing/ledger-v1", "kafka.data"},
	},
	late:      call{httpRequests, "billing/payment-v1", "recommend.shop"},
	unscraped: "data",
}

func (r *rollout) samples(t *testing.T, c *cluster) string {
	h := &history{}
	for _, call := range r.calls {
		h.add(trafficSeries(call.metric, "east", call.client, call.service), 1, 21*day, 0)
	}
	h.add(trafficSeries(r.late.metric, "east", r.late.client, r.late.service), 1, 3*day, 0)
	h.addProxies(t, c, r.unscraped, 21)
	return h.samples.String()
}

// addProxies adds the series that every scraped proxy has.
func (h *history) addProxies(t *testing.T, c *cluster, unscraped string, days int) {
	pods, err := c.kube.CoreV1().Pods("").List(t.Context(), metav1.ListOptions{})
	must(t, err)
	for _, pod := range pods.Items {
		if pod.Namespace != unscraped && pod.Namespace != "istio-system" {
			series := fmt.Sprintf(`istio_build{cluster="east",component="proxy",namespace=%q,pod=%q}`, pod.Namespace, pod.Name)
			for age := time.Duration(days) * day; age >= 0; age -= day {
				h.add(series, 1, age, age)
			}
		}
	}
}

// grantPrintedRoles applies the output of rbac, which the holder of the kubeconfig runs, and follows its comment to bind the user.
func (c *cluster) grantPrintedRoles(t *testing.T, kubeconfig, user string) {
	roles := audit(t, kubeconfig, "rbac", "--prometheus", "auto").stdout
	for _, match := range regexp.MustCompile(`(?m)^#   kubectl (.*)USER$`).FindAllStringSubmatch(roles, -1) {
		roles = kubectl(t, c.kubeconfig, strings.Fields(match[1]+user+" --dry-run=client -o yaml")...) + "---\n" + roles
	}
	kubectl(t, c.kubeconfig, "apply", "-f", write(t, roles))
	var last rbacv1.Role
	must(t, yaml.Unmarshal([]byte(roles[strings.LastIndex(roles, "\n---\n"):]), &last))
	awaitAuthorizer(t, c, user, &last.Rules[len(last.Rules)-1], last.Namespace)
}

// followREADME runs the README's cluster commands with only the printed roles, and compares the saving with what istiod sends.
func (m *monitoredCluster) followREADME(t *testing.T, r *rollout, dir string) {
	user, err := m.addUser("sre")
	must(t, err)
	m.grantPrintedRoles(t, m.kubeconfig, "sre")
	i := startIstiod(t, m.cluster)
	sentBytes := func() (total float64) {
		var v *verified
		eventually(t, "istiod to send the predicted configuration", func() bool {
			v, _ = verify(t, m.cluster, i)
			return v.Totals.Equal == v.Totals.Proxies
		})
		for _, p := range v.Proxies {
			total += float64(p.Bytes.Actual)
		}
		return total
	}
	before := sentBytes()
	promised, err := strconv.ParseFloat(mustAudit(t, user, "suggest", "--prometheus=auto", "-ojsonpath={.available.saving.bytes}").stdout, 64)
	must(t, err)

	summary := m.runREADME(t, user, dir)
	for _, want := range []string{r.late.client + " to " + r.late.service, "namespace " + r.unscraped} {
		if !strings.Contains(summary, want) {
			t.Errorf("the summary of --update lacks %q", want)
		}
	}
	if got := kubectl(t, m.kubeconfig, "get", "sidecars", "-n", r.unscraped, "-o", "name"); got != "" {
		t.Errorf("the namespace without metrics has %s", got)
	}
	saved := before - sentBytes()
	t.Logf("istiod sent %.0f bytes, and now sends %.0f fewer; suggest promised %.0f", before, saved, promised)
	if saved <= 0 || math.Abs(saved-promised) > promised/100 {
		t.Error("the saving is not within 1% of the promise")
	}
	if o := mustAudit(t, user, "suggest", "--prometheus=auto", "-o", "yaml"); strings.Contains(o.stdout, "kind:") {
		t.Errorf("a second run proposes:\n%s", o.stdout)
	}
}

// sidecarStep has the commands that the plan prints for the namespace Sidecars.
const sidecarStep = `kubectl mesh-audit suggest --prometheus auto --update sidecars.yaml
kubectl mesh-audit diff --prometheus auto -f sidecars.yaml --fail-on lost
kubectl apply -f sidecars.yaml
`

// runREADME runs the README's cluster commands with that step, which must all succeed, and returns the output of --update.
func (m *monitoredCluster) runREADME(t *testing.T, user, dir string) (summary string) {
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	must(t, err)
	block := regexp.MustCompile("(?s)\n## Cut proxy configuration.*?```sh\n(kubectl.*?)```").FindSubmatch(readme)
	if block == nil {
		t.Fatal(`the README has no commands under "Cut proxy configuration"`)
	}
	planning := regexp.MustCompile(`kubectl mesh-audit suggest --prometheus auto +#.*\n`)
	for line := range strings.Lines(planning.ReplaceAllString(string(block[1]), "${0}"+sidecarStep)) {
		line, _, _ = strings.Cut(line, "#")
		args := strings.Fields(line)[1:]
		kubeconfig := user
		if args[0] == "apply" {
			kubeconfig = m.kubeconfig
		}
		cmd := command(t, kubeconfig, args...)
		cmd.Dir = dir
		o := finish(t, cmd)
		t.Logf("$ %s\n%s%.1500s", line, o.stderr, o.stdout)
		if o.status != 0 {
			t.Fatalf("exit code %d", o.status)
		}
		if slices.Contains(args, "--update") {
			summary = o.stderr + o.stdout
		}
	}
	return summary
}
