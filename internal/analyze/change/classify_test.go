package change_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

func TestClassification(t *testing.T) {
	object := meshtest.Object
	db := meshtest.Workload{Name: "shop/db", Stateful: true, Replicas: 2}.String()
	headless := object("Service", "shop/db", "clusterIP: None", "selector: {app: db}", "ports: [{name: tcp, port: 5432}]")
	clients := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String()
	shop := clients + db + headless
	strict := object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
	entry := func(port string) string {
		return object("ServiceEntry", "shop/sql", "hosts: [sql.example.com]", "resolution: DNS",
			"ports: [{name: tcp, protocol: TCP, number: "+port+"}]")
	}
	system := meshtest.Workload{Name: "kube-system/agent", Labels: meshtest.NoSidecar}.String()
	job := meshtest.Workload{Name: "shop/job", Labels: meshtest.NoSidecar}.String()
	cronJob := `---
apiVersion: batch/v1
kind: CronJob
metadata: {namespace: shop, name: report}
spec: {jobTemplate: {spec: {template: {metadata: {labels: {app: report}}, spec: {containers: [{name: app, image: app}]}}}}}
`
	isolated := object("Sidecar", "shop/report", "workloadSelector: {labels: {app: report}}",
		"outboundTrafficPolicy: {mode: REGISTRY_ONLY}", "egress: [{hosts: ['~/*']}]")
	gateway := func(action string) string {
		return shop + meshtest.GatewayWorkload("shop/ingress") +
			object("Service", "shop/ingress", "selector: {app: ingress}", "ports: [{name: http, port: 80}]") +
			object("Gateway", "shop/public", "selector: {app: ingress}",
				"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]") +
			object("VirtualService", "shop/public", "hosts: [a.example.com]", "gateways: [public]",
				"http: [{match: [{uri: {exact: /old}}], "+action+"}, {match: [{uri: {exact: /new}}], directResponse: {status: 200}}]")
	}
	served := gateway("directResponse: {status: 200}")
	loop := func(first, second string) string {
		return strings.Replace(gateway("redirect: {"+first+"}"), "{exact: /new}}], directResponse: {status: 200}",
			"{prefix: /new}}], redirect: {"+second+"}", 1)
	}
	other := object("VirtualService", "shop/other", "hosts: [b.example.com]", "gateways: [public]",
		"http: [{match: [{uri: {exact: /here}}], directResponse: {status: 200}}]")
	policy := func(action, operation string) string {
		return served + object("AuthorizationPolicy", "shop/ingress", "selector: {matchLabels: {app: ingress}}", "action: "+action,
			"rules: [{to: [{operation: {"+operation+"}}]}]")
	}
	denyHost, denyAnyPort := policy("DENY", "hosts: [a.example.com]"), policy("DENY", "hosts: [a.example.com, 'a.example.com:*']")
	catchAll := func(text string) string { return strings.Replace(text, "{exact: /new}", "{prefix: /}", 1) }
	denyPath, allowPath := catchAll(policy("DENY", "paths: ['/admin*']")), catchAll(policy("ALLOW", "paths: ['/api*']"))
	merge := meshtest.MeshConfig("pathNormalization: {normalization: MERGE_SLASHES}")
	keep := meshtest.MeshConfig("pathNormalization: {normalization: BASE}")
	alias := shop + object("Service", "shop/orders", "type: ExternalName", "externalName: orders.example.net",
		"ports: [{name: tcp, port: 3306}]")
	office := shop + object("ServiceEntry", "shop/office", "hosts: [office.internal]", "addresses: [192.0.2.0/24]",
		"ports: [{name: tcp, protocol: TCP, number: 443}]")
	wildcard := shop + meshtest.Workload{Name: "shop/proxy"}.String() +
		object("Service", "shop/proxy", "selector: {app: proxy}", "ports: [{name: tls, port: 443}]") +
		object("ServiceEntry", "shop/corp", "hosts: ['*.corp.com']", "ports: [{name: tls, protocol: TLS, number: 443}]")
	sniRoute := object("VirtualService", "shop/corp", "hosts: [a.corp.com]",
		"tls: [{match: [{sniHosts: [a.corp.com]}], route: [{destination: {host: proxy}}]}]")
	for name, c := range map[string]struct {
		base, head string
		worst      result.CallFate
		admitted   bool
	}{
		"headless Service hidden from proxies": {
			shop, clients + db + meshtest.Annotated(headless, "networking.istio.io/exportTo: '~'"), result.CallPassedOn, false,
		},
		"ServiceEntry captures port 443":     {shop, shop + entry("443"), result.CallFails, false},
		"ServiceEntry captures another port": {shop, shop + entry("3306"), result.CallUncalled, false},
		"redirect to a working URL":          {served, gateway("redirect: {uri: /new}"), result.CallElsewhere, false},
		"redirect to a missing URL":          {served, gateway("redirect: {uri: /gone}"), result.CallFails, false},
		"redirect to itself":                 {served, gateway("redirect: {uri: /old}"), result.CallFails, false},
		"redirects in a circle":              {served, loop("uri: /new", "uri: /old"), result.CallFails, false},
		"redirect into its own prefix":       {served, loop("uri: /new", "uri: /new/en"), result.CallFails, false},
		"redirect to another host's 404": {
			served + other, gateway("redirect: {authority: b.example.com}") + other, result.CallFails, false,
		},
		"redirect to a host elsewhere":         {served, gateway("redirect: {authority: c.example.com}"), result.CallElsewhere, false},
		"DENY loses the host with a port":      {denyAnyPort, denyHost, result.CallWorks, true},
		"DENY gains the host with a port":      {denyHost, denyAnyPort, result.CallUncalled, false},
		"ALLOW names the host only":            {served, policy("ALLOW", "hosts: [a.example.com]"), "", false},
		"DENY without merged slashes":          {denyPath + merge, denyPath + keep, result.CallWorks, true},
		"DENY with merged slashes":             {denyPath + keep, denyPath + merge, result.CallUncalled, false},
		"ALLOW with merged slashes":            {allowPath + keep, allowPath + merge, "", false},
		"ServiceEntry captures an alias":       {alias, alias + entry("3306"), result.CallFails, false},
		"capture beside a documentation range": {office, office + entry("443"), result.CallFails, false},
		"SNI route under a wildcard":           {wildcard, wildcard + sniRoute, result.CallPassedOn, false}, // for the other names
		"headless Service gains a closed port": {
			shop, strings.Replace(shop, "port: 5432}", "port: 5432}, {name: tcp-alt, port: 81, targetPort: 5432}", 1), "", false,
		},
		"fewer replicas":                        {shop, strings.Replace(shop, "replicas: 2", "replicas: 1", 1), "", false},
		"STRICT with only system pods unmeshed": {shop + system, shop + system + strict, result.CallUncalled, false},
		"STRICT with an unmeshed client":        {shop + job, shop + job + strict, result.CallFails, false},
		"Sidecar isolates a CronJob":            {shop + cronJob, shop + cronJob + isolated, result.CallFails, false},
		"STRICT removed":                        {shop + strict, shop, result.CallWorks, true},
	} {
		t.Run(name, func(t *testing.T) {
			revisions := audited(t, audit.Selection{}, c.base, c.head)
			first := append(findings(t, revisions[0], revisions[1], change.Options{}), result.CallChange{})[0]
			if first.Fate != c.worst || first.Admitted() != c.admitted {
				t.Errorf("got %+v, want %q with admitted=%t", first, c.worst, c.admitted)
			}
		})
	}
}
