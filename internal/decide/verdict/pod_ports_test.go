package verdict

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// ztunnel connects to port 15008, so a NetworkPolicy that allows only the application's port blocks an ambient client.
func TestAllowedPortWithoutService(t *testing.T) {
	sidecars := meshtest.Namespaces("data", "ops")
	ambient := meshtest.Namespace("data", meshtest.Ambient) + meshtest.Namespace("ops", meshtest.Ambient)
	workloads := replaced(istioOperator(""), "minimal, ", "ambient") + meshtest.Workload{Name: "ops/backup"}.String() +
		meshtest.Workload{Name: "data/ledger", Ports: "{containerPort: 7000}", Replicas: 2}.String()
	ingress := func(rules string) string {
		return meshtest.Object("NetworkPolicy", "data/ledger", "podSelector: {matchLabels: {app: ledger}}",
			"ingress: [{from: [{ipBlock: {cidr: 169.254.7.127/32}}]}, "+rules+"]")
	}
	const ops = "[{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ops}}}]"
	allowed := ingress("{from: " + ops + ", ports: [{port: 7000}]}")
	tunnel := replaced(allowed, "{port: 7000}", "{port: 7000}, {port: 15008}")
	undeclared := replaced(allowed, "7000", "7001")
	udp := replaced(allowed, "7000", "7000, protocol: UDP")
	peers := ingress("{from: [{podSelector: {matchLabels: {app: ledger}}}], ports: [{port: 7000}]}")
	open := ingress("{ports: [{port: 7000}]}")
	egress := meshtest.Object("NetworkPolicy", "ops/backup", "podSelector: {}, policyTypes: [Egress]",
		"egress: [{ports: [{port: 53, protocol: UDP}, {port: 15012}]}, {to: "+replaced(ops, "ops", "data")+", ports: [{port: 7000}]}]")
	onlyServer := meshtest.Namespace("data", meshtest.Ambient) + meshtest.Namespaces("ops")
	checkEdits(t, workloads, defaultConditions, map[string]editCase{
		"no tunnel":                  {sidecars + allowed, ambient + allowed, "failed"},
		"tunnel":                     {sidecars + allowed, ambient + tunnel, "passed"},
		"tunnel removed":             {ambient + tunnel, ambient + allowed, "failed"},
		"only the rule has the port": {sidecars + undeclared, ambient + undeclared, "failed"},
		"replicas":                   {sidecars + peers, ambient + peers, "failed"},
		"egress rule":                {sidecars + egress, ambient + egress, "failed"},
		"client moves last":          {onlyServer + allowed, ambient + allowed, "failed"},
		"client keeps its sidecar":   {sidecars + allowed, onlyServer + allowed, "passed"},
		"open to every pod":          {sidecars + open, ambient + open, "passed"},
		"UDP":                        {sidecars + udp, ambient + udp, "passed"},
		"rule removed too":           {sidecars + allowed, ambient + ingress(""), "passed"},
		"standing":                   {ambient + allowed, ambient + replaced(allowed, "name: ledger", "name: renamed"), "passed"},
		"repair":                     {ambient + allowed, ambient + tunnel, "passed"},
	})

	t.Chdir(t.TempDir())
	d := compareTexts(t, workloads+sidecars+allowed, workloads+ambient+allowed, "lost")
	if len(d.Calls) != 1 || d.Calls[0].From.Workload != "backup" || d.Calls[0].Call.Port != 7000 || !d.Calls[0].Presumed {
		t.Errorf("got %+v, want a presumed connection from ops/backup to port 7000", d.Calls)
	}
}
