package plugin_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// ambientChange is a change to namespace shop, whose workloads are web, cart and next.
type ambientChange struct {
	base, head, both string
	gates            string // the conditions that fail, or "incomplete"
	lint             string // the head's warnings and errors, as "rule object"
	why              string // an object that explains the first failure
}

// ambientChanges follows istio.io/docs/ambient (migrate, usage/l4-policy, usage/networkpolicy) and ztunnel's source.
func ambientChanges() map[string]ambientChange {
	const (
		allServices   = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: waypoint}]"
		toTargetPort  = "to: [{operation: {ports: ['8080']}}]"
		pods, service = "selector: {matchLabels: {app: cart}}", "targetRefs: [{group: '', kind: Service, name: cart}]"
		get           = "to: [{operation: {methods: [GET]}}]"
	)
	object := meshtest.Object
	from := func(account string) string {
		return "from: [{source: {principals: [cluster.local/ns/" + account + "]}}]"
	}
	allow := func(name, target, rule string) string {
		return object("AuthorizationPolicy", "shop/"+name, target, "rules: [{"+rule+"}]")
	}
	deny := func(rule string) string { return allow("deny", pods+", action: DENY", rule) }
	route := func(to string) string {
		return object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{route: [{destination: {"+to+"}}]}]")
	}
	ports := func(list string) string {
		return object("NetworkPolicy", "shop/ports", "podSelector: {matchLabels: {app: cart}}", "ingress: [{ports: ["+list+"]}]")
	}
	labeled := func(labels ...string) string { return meshtest.Namespace("shop", append(labels, meshtest.Ambient)...) }
	sidecars, ambient, gateway := meshtest.Namespaces("shop"), labeled(), meshtest.Waypoint("shop/waypoint")
	unbound, renamed := labeled(meshtest.UseWaypoint), meshtest.Waypoint("shop/l7")
	waypoint, foreign := unbound+gateway, unbound+strings.Replace(gateway, "istio-waypoint", "other", 1)
	web, onlyWaypoint := allow("web", pods, from("shop/sa/web")), allow("only", pods, from("shop/sa/waypoint"))
	strict := object("PeerAuthentication", "shop/mtls", "mtls: {mode: STRICT}")
	subset := object("DestinationRule", "shop/cart", "host: cart", "subsets: [{name: v1, labels: {version: v1}}]")
	legacy := meshtest.Namespaces("old") + meshtest.Workload{Name: "old/portal"}.String() +
		object("Service", "old/portal", "selector: {app: portal}", "ports: [{name: http, port: 80}]")
	edge := meshtest.Namespaces("edge") + meshtest.GatewayWorkload("edge/ingress") +
		object("Service", "edge/ingress", "selector: {app: ingress}", "ports: [{name: http, port: 80, targetPort: 8000}]") +
		object("Gateway", "shop/www", "selector: {app: ingress}", "servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]") +
		object("VirtualService", "shop/www", "hosts: [www.example.com]", "gateways: [www]", "http: [{route: [{destination: {host: cart}}]}]")
	others := meshtest.Workload{Name: "shop/db", Stateful: true, Replicas: 2}.String() +
		object("Service", "shop/db", "clusterIP: None", "selector: {app: db}", "ports: [{name: tcp, port: 5432}]") +
		object("Service", "shop/sql", "type: ExternalName", "externalName: db.shop.svc.cluster.local") +
		object("ServiceEntry", "shop/any", "hosts: ['*.example.org']", "ports: [{name: tls, number: 443, protocol: TLS}]") +
		object("ServiceEntry", "shop/api", "hosts: [api.example.net]", "resolution: DNS", "ports: [{name: tls, number: 443, protocol: TLS}]")
	origination := object("DestinationRule", "shop/api", "host: api.example.net", "trafficPolicy: {tls: {mode: SIMPLE}}") +
		object("ServiceEntry", "shop/api", "hosts: [api.example.net]", "resolution: DNS",
			"ports: [{name: http, number: 80, targetPort: 443, protocol: HTTP}]")
	jwt := object("RequestAuthentication", "shop/jwt", pods, `jwtRules: [{issuer: example, jwks: '{"keys": [{"kty": "oct", "k": "YQ"}]}'}]`) +
		deny("from: [{source: {notRequestPrincipals: ['*']}}]")
	exposed := object("Service", "shop/public", "type: LoadBalancer", "selector: {app: cart}", "ports: [{name: http, port: 8080}]")
	tcp := object("Service", "shop/queue", "selector: {app: next}", "ports: [{name: tcp, port: 5672}]")
	mysql := object("Service", "shop/sql", "selector: {app: next}", "ports: [{name: mariadb, port: 3308}]")
	custom := allow("sso", pods+", action: CUSTOM, provider: {name: sso}", "")
	private := strings.Replace(subset, "host: cart", "host: cart, exportTo: ['.']", 1)
	anyAddress := allow("ip", service, "from: [{source: {ipBlocks: [0.0.0.0/0]}}]")
	istiod := func(version string) string {
		return strings.Replace(meshtest.Workload{Name: "istio-system/istiod"}.String(), "name: app, image: app",
			"name: discovery, image: 'istio/pilot:"+version+"', args: [discovery], env: [{name: PILOT_ENABLE_AMBIENT, value: 'true'}]", 1)
	}
	onlyRoot := strings.Replace(route("host: cart"), "{route", "{match: [{uri: {exact: /}}], route", 1)
	cilium := strings.Replace(object("CiliumNetworkPolicy", "shop/ports", "endpointSelector: {}"), "networking.istio.io/v1", "cilium.io/v2", 1)
	office := func(cidr string) string { return allow("office", pods, "from: [{source: {ipBlocks: ["+cidr+"]}}]") }
	redis := object("DestinationRule", "shop/redis", "host: redis.example.net", "trafficPolicy: {tls: {mode: SIMPLE}}")
	redisEntry := object("ServiceEntry", "shop/redis", "hosts: [redis.example.net]", "resolution: DNS",
		"ports: [{name: tcp, number: 6380, protocol: TCP}]")
	sticky := object("DestinationRule", "shop/cart", "host: cart", "trafficPolicy: {loadBalancer: {consistentHash: {useSourceIp: true}}}")
	vm := object("Service", "shop/vm", "selector: {app: vm}", "ports: [{name: http, port: 80}]") +
		object("WorkloadEntry", "shop/vm", "address: 192.0.2.10", "serviceAccount: vm", "labels: {app: vm}")
	guardedVM := vm + allow("vm", "selector: {matchLabels: {app: vm}}", from("shop/sa/web"))
	hboneVM := strings.Replace(vm, "labels: {app: vm}", "labels: {app: vm, networking.istio.io/tunnel: http}", 1)
	nginx := func(bypass string) string {
		return meshtest.Workload{Name: "shop/nginx", Annotations: "ambient.istio.io/bypass-inbound-capture: '" + bypass + "'"}.String() +
			object("Service", "shop/nginx", "type: LoadBalancer", "selector: {app: nginx}", "ports: [{name: http, port: 8080}]")
	}
	canary := meshtest.Annotated(labeled(meshtest.UseWaypoint, "istio.io/use-waypoint-canary: l7"),
		"istio.io/use-waypoint-canary-weight: '10'")
	forPods := unbound + meshtest.Waypoint("shop/waypoint", "istio.io/waypoint-for: workload")
	database := others + allow("db", "selector: {matchLabels: {app: db}}", from("shop/sa/web"))
	aliased := strings.Replace(web, "cluster.local", "old.example", 1) + meshtest.MeshConfig("trustDomainAliases: [old.example]")
	otherDomain := web + meshtest.MeshConfig("trustDomain: example.com")
	denyAdmin := deny("to: [{operation: {paths: [/admin]}}]")
	bySource := strings.Replace(route("host: next"), "{route", "{match: [{sourceLabels: {app: web}}], route", 1)
	forIngress := labeled(meshtest.UseWaypoint, "istio.io/ingress-use-waypoint: 'true'") + edge
	hidden := meshtest.Annotated(gateway, "networking.istio.io/exportTo: .")

	return map[string]ambientChange{
		"TLS on a TCP port":   {sidecars, ambient, redisEntry + redis, "incomplete", "MA2030 redis", ""},
		"no TLS on TCP port":  {redis, "", sidecars + redisEntry, "incomplete", "", ""},
		"traffic policy":      {sidecars, ambient, sticky, "", "MA2030 cart", ""},
		"policy at waypoint":  {base: sidecars, head: waypoint, both: sticky},
		"policy at gateway":   {base: sidecars, head: ambient, both: sticky + edge},
		"STRICT VM":           {sidecars, ambient, vm + strict, "lost", "", "vm"},
		"VM with a policy":    {sidecars, ambient, guardedVM, "incomplete", "", ""},
		"PERMISSIVE VM":       {base: sidecars, head: ambient, both: vm},
		"VM with HBONE":       {base: sidecars, head: ambient, both: hboneVM + strict},
		"inbound captured":    {nginx("true"), nginx("false"), ambient + strict, "lost", "", ""},
		"inbound bypassed":    {nginx("false"), nginx("true"), ambient + strict, "admitted", "", ""},
		"policy bypassed":     {nginx("false"), nginx("true"), ambient + allow("web", "", from("shop/sa/web")), "admitted", "", ""},
		"canary waypoint":     {waypoint, canary + gateway + renamed, onlyWaypoint, "lost", "MA1051 only", "only"},
		"workload waypoint":   {ambient, forPods, database, "lost", "MA1051 db", "db"},
		"trust domain alias":  {base: sidecars, head: ambient, both: aliased},
		"sourceLabels":        {sidecars, waypoint, bySource, "rerouted", "MA2030 cart", ""},
		"waypoint not public": {gateway, hidden, forIngress, "lost", "MA1052 waypoint", "waypoint"},

		"L4 policies":           {base: sidecars, head: ambient, both: web + strict + others},
		"rollback":              {base: ambient, head: sidecars, both: web + strict + others},
		"mixed mesh":            {base: sidecars, head: ambient, both: legacy + edge + strict},
		"new waypoint":          {base: ambient, head: waypoint, both: legacy + edge + others},
		"sidecar wins":          {base: sidecars, head: labeled("istio-injection: enabled"), both: allow("get", pods, get)},
		"L7 policy at waypoint": {base: sidecars + allow("get", pods, get), head: waypoint + allow("get", service, get) + onlyWaypoint},
		"route at waypoint":     {base: sidecars, head: waypoint, both: route("host: next")},
		"subset at waypoint":    {base: sidecars, head: waypoint, both: route("host: cart, subset: v1") + subset},
		"TLS at waypoint":       {base: sidecars, head: waypoint, both: origination + legacy},
		"private subsets":       {base: sidecars, head: waypoint, both: private + legacy},
		"port 15008 allowed":    {base: sidecars + ports("{port: 8080}"), head: ambient + ports("{port: 8080}, {port: 15008}")},

		"HTTP ALLOW":        {sidecars, ambient, allow("get", pods, get), "lost", "MA1050 get", "get"},
		"HTTP DENY":         {sidecars, ambient, denyAdmin, "lost", "MA1050 deny", "deny"},
		"HTTP DENY on port": {sidecars, ambient, deny("to: [{operation: {methods: [PUT], ports: ['8080']}}]"), "lost", "MA1050 deny", "deny"},
		"route":             {sidecars, ambient, route("host: next"), "rerouted", "MA2030 cart", ""},
		"JWT":               {sidecars, ambient, jwt, "lost", "MA1050 deny, MA2030 jwt", "deny"},
		"port 15008":        {sidecars, ambient, ports("{port: 8080}"), "lost", "MA1053 ports", "ports"},
		"trust domain":      {base: sidecars, head: ambient, both: otherDomain},
		"headless Service":  {sidecars, ambient, legacy + others + strict, "lost", "", "mtls"},
		"TLS origination":   {sidecars, ambient, origination, "incomplete", "MA2030 api", ""},
		"sidecar bypass":    {sidecars + allow("get", pods, get), waypoint + allow("get", service, get), legacy, "admitted", "", ""},

		"alias, 1.32.0":        {sidecars, ambient, aliased + istiod("1.32.0"), "lost", "MA1017 web", "web"},
		"trust domain, 1.32.0": {sidecars, ambient, otherDomain + istiod("1.32.0"), "lost", "MA1017 web", "web"},
		"HTTP DENY, 1.32.1":    {sidecars, ambient, denyAdmin + istiod("1.32.1"), "admitted", "MA1050 deny", ""},
		"JWT, 1.32.1":          {sidecars, ambient, jwt + istiod("1.32.1"), "admitted", "MA1050 deny, MA2030 jwt", ""},

		"Cilium policy":  {sidecars, ambient, cilium, "incomplete", "", ""},
		"CUSTOM policy":  {sidecars, ambient, custom, "admitted", "MA2030 sso", ""},
		"target port":    {sidecars + allow("p", pods, toTargetPort), waypoint + allow("p", service, toTargetPort), "", "lost", "MA1025 p", "p"},
		"TCP service":    {"", allow("get", allServices, get), waypoint + tcp, "lost", "MA1016 get", "get"},
		"server first":   {ambient, waypoint, mysql, "incomplete", "MA1038 sql", ""},
		"ipBlocks":       {"", anyAddress, waypoint + istiod("1.31.0"), "lost", "MA1054 ip", "ip"},
		"ipBlocks, 1.32": {head: anyAddress, both: waypoint + istiod("1.32.0")},
		"no route":       {"", onlyRoot, waypoint, "lost", "", "cart"},
		"TLS port":       {"", route("host: queue"), waypoint + strings.Replace(tcp, "tcp", "https", 1), "incomplete", "MA1022 cart", ""},

		"hidden client":    {ambient, waypoint, web, "lost", "MA1051 web", "web"},
		"gateway denied":   {waypoint, waypoint + onlyWaypoint, edge, "lost", "MA1028 only", "only"},
		"renamed waypoint": {gateway, renamed, unbound + allow("get", service, get), "admitted", "MA2030 get, MA2031 shop", ""},
		"removed subset":   {subset, "", waypoint + route("host: cart, subset: v1"), "lost", "MA1004 cart", "cart"},
		"removed STRICT":   {strict, "", ambient, "admitted", "", ""},
		"leaves the mesh":  {ambient, meshtest.Namespace("shop", meshtest.NotAmbient), legacy, "lost", "", ""},
		"Service port":     {"", allow("port", pods, "to: [{operation: {ports: ['80']}}]"), ambient, "lost", "MA1025 port", "port"},
		"client range":     {office("203.0.113.0/24"), office("203.0.113.0/25"), ambient + exposed, "lost", "", ""},
		"outside client":   {allow("far", pods, from("far/sa/api")), "", ambient + web, "lost", "", ""},
		"outside L7":       {allow("far", service, from("far/sa/api")), "", waypoint + allow("get", service, get), "lost", "", ""},
		"other waypoint":   {"", allow("get", service, get), foreign, "incomplete", "", ""},
		"absent waypoint":  {"", route("host: next"), unbound, "incomplete", "MA2030 cart, MA2031 shop", ""},
	}
}

func TestAmbientChanges(t *testing.T) {
	workloads := ambientWorkloads()
	for name, c := range ambientChanges() {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			write(t, "base.yaml", c.base+c.both+workloads)
			write(t, "head.yaml", c.head+c.both+workloads)
			c.checkDiff(t)
			var findings []string
			for _, f := range reportOf[result.Lint](t, "lint -f head.yaml").Findings {
				if f.Severity != result.SeverityInfo {
					findings = append(findings, f.Rule+" "+f.Object.Name)
				}
			}
			if slices.Sort(findings); strings.Join(findings, ", ") != c.lint {
				t.Errorf("lint: got %q, want %q", findings, c.lint)
			}
		})
	}
}

// TestAmbientChangesWithoutWorkloads covers repositories that contain only the mesh's configuration.
func TestAmbientChangesWithoutWorkloads(t *testing.T) {
	rest := meshtest.Namespaces("other") + meshtest.Workload{Name: "other/app"}.String() +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]")
	for _, name := range []string{"HTTP ALLOW", "hidden client", "outside client", "outside L7", "removed STRICT", "removed subset"} {
		t.Run(name, func(t *testing.T) {
			c := ambientChanges()[name]
			t.Chdir(t.TempDir())
			write(t, "base.yaml", c.base+c.both+rest)
			write(t, "head.yaml", c.head+c.both+rest)
			if d := reportOf[result.Diff](t, "diff base.yaml head.yaml --fail-on admitted,never"); d.Result != result.GateIncomplete {
				t.Errorf("got %q, want an incomplete result", d.Result)
			}
		})
	}
}

func (c *ambientChange) checkDiff(t *testing.T, flags ...string) {
	t.Helper()
	command := "diff --base base.yaml --head head.yaml --fail-on lost --fail-on admitted --fail-on rerouted " + strings.Join(flags, " ")
	d := reportOf[result.Diff](t, command)
	var failed []string
	for _, gate := range d.Gates {
		if gate.Result == result.GateFailed {
			failed = append(failed, gate.Condition)
		}
	}
	if d.Result == result.GateIncomplete {
		failed = append(failed, "incomplete")
	}
	explains := func(cause result.Cause) bool { return cause.Object.Name == c.why }
	if strings.Join(failed, " ") != c.gates || c.why != "" && !slices.ContainsFunc(d.Calls[0].Why, explains) {
		_, out, _ := run(t, strings.Fields(command)...)
		t.Errorf("got %q, want %q because of %q\n%s", failed, c.gates, c.why, out)
	}
}

// reportOf returns the JSON report of a command, whatever its exit code. Only args may contain spaces within an argument.
func reportOf[R any](t *testing.T, command string, args ...string) *R {
	t.Helper()
	report := new(R)
	_, out, errs := run(t, append(strings.Fields(command+" -o json"), args...)...)
	if err := json.Unmarshal([]byte(out), report); err != nil {
		t.Fatal(err, errs)
	}
	return report
}
