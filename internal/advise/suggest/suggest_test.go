package suggest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

func TestUnfitTraffic(t *testing.T) {
	const toA = `"destination_service":"a.api@"`
	for _, c := range []struct {
		traffic, want string
		forceable     bool
	}{
		{"bank,teller,vault.bank@", "does not match this mesh", false},
		{"shop,web,vault.bank@", "does not match this mesh", false},
		{webToA + "bank,teller,a.api\nbank,atm,a.api", "2 of its 3 clients", true},
		{series(toA+`,"reporter":"destination"`, ""), "no client-side reports", false},
		{series(toA, `[1000,"1"],[519400,"1"]`), "covers only 6 days", true},
		{`{"warnings":["store is down"],` + series(toA, "")[1:], "store is down", true},
	} {
		snap, o := prepare(t, baseMesh(), c.traffic, Options{})
		if _, err := Run(t.Context(), snap, o); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.traffic, err, c.want)
		}
		o.Force = true
		if _, err := Run(t.Context(), snap, o); (err == nil) != c.forceable {
			t.Errorf("%s with Force: %v", c.traffic, err)
		}
	}
	run(t, baseMesh(), series(toA, `[1000,"1"],[1060,"1"]`), Options{CheckOnly: true}) // fails on an error
	for days, warnings := range map[int]int{7: 1, 30: 1, 31: 0} {
		observed := series(toA, fmt.Sprintf(`[1000,"1"],[%d,"1"]`, 1000+days*86400))
		r := run(t, baseMesh()+meshConfig("{}"), observed, Options{Namespace: "shop"})
		if len(r.Warnings) != warnings {
			t.Errorf("%d days: %q", days, r.Warnings)
		}
	}
}

func TestWindowOfThePrintedQuery(t *testing.T) {
	for days, want := range map[int]string{35: "", 15: "covers only 15 days"} {
		marker := fmt.Sprintf(`[{"metric":{"mesh_audit_export":"http,tcp"},"value":[1000,"%d"]}]`, days)
		mesh := baseMesh() + meshConfig("{}") + service("ops/db", "ports: [{name: tcp, port: 5432}]")
		r := run(t, mesh, series(`"destination_service":"db.ops@"`, "")+marker, Options{Namespace: "shop"})
		if got := strings.Join(r.Warnings, ""); !strings.Contains(got, want) || want == "" && got != "" || r.Traffic.Pairs != 1 {
			t.Errorf("%d days: %q, %+v", days, got, r.Traffic)
		}
	}
}

func TestSilentWorkloadsRankLast(t *testing.T) {
	mesh := baseMesh() + deployment("shop/big", 20, "") + cronJob("shop/month-end") + deployment("data/a", 1, "")
	r := run(t, mesh, webToA+"api,a,b.api\ndata,a,b.api", Options{All: true})
	var got []string
	for _, p := range r.Proposals {
		got = append(got, fmt.Sprint(p.Object.Namespace, p.Silent))
	}
	if want := []string{"data[]", "api[deployment/b]", "shop[cronjob/month-end deployment/big]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestObservedRolloutIsNotSilent(t *testing.T) {
	rollout := strings.NewReplacer("apps/v1", "argoproj.io/v1alpha1", "Deployment", "Rollout").Replace(deployment("shop/pay", 1, ""))
	r := run(t, baseMesh()+rollout, webToA+"shop,pay,a.api", Options{Namespace: "shop"})
	if len(r.Proposals) == 0 || slices.ContainsFunc(r.Proposals, func(p Proposal) bool { return len(p.Silent) > 0 }) {
		t.Errorf("got %+v", r.Proposals)
	}
}

func TestReportCoversSelectedNamespace(t *testing.T) {
	r := run(t, baseMesh()+cronJob("data/job"), webToA+"data,job,a.api", Options{Namespace: "data"})
	if r.Traffic.Pairs != 1 || !strings.Contains(fmt.Sprint(r.Warnings), "Sidecar data/default is not proposed") {
		t.Errorf("traffic: %+v; warnings: %q", r.Traffic, r.Warnings)
	}
}

func TestRisks(t *testing.T) {
	// shop keeps 1 of the 20 Services. Of the others, only api/b has pods.
	for want, mesh := range map[string]string{
		"[{passthrough 19 a.ops@}]":                  "",
		"[{reset 1 b.api@} {passthrough 18 a.ops@}]": object("PeerAuthentication", "api/default", "mtls: {mode: STRICT}"),
		"[{blocked 19 a.ops@}]":                      meshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}"),
		"[{misrouted 1 db.ops@} {passthrough 19 a.ops@}]": external("shop/db", "db.example", 5432, "TCP") +
			service("ops/db", "ports: [{name: tcp, port: 5432}]"),
	} {
		var risks []string
		for _, risk := range run(t, baseMesh()+mesh, webToA, Options{Namespace: "shop"}).Proposals[0].Risks {
			risks = append(risks, fmt.Sprintf("{%s %d %s}", risk.Outcome, risk.Hosts, risk.Example))
			if len(risk.Names) != risk.Hosts {
				t.Errorf("not all hosts are listed: %v", risk)
			}
		}
		if got := fmt.Sprint(risks); got != expand(want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestNotes(t *testing.T) {
	mesh := baseMesh() + service("data/db", "clusterIP: None, ports: [{name: tcp, port: 5432}]") + deployment("data/db", 12, "") +
		object("Deployment", "edge/in", `selector: {matchLabels: {app: in}}, template: {spec: {containers: [{name: istio-proxy, image: auto}]},
  metadata: {labels: {app: in}, annotations: {inject.istio.io/templates: gateway}}}`) +
		object("Gateway", "edge/in", `selector: {app: in}, servers: [{port: {number: 8080, name: http, protocol: HTTP}, hosts: ["*"]}]`) +
		object("VirtualService", "edge/in", `hosts: ["*"], gateways: [in], http: [{route: [{destination: {host: web.shop@}}]}]`) +
		object("EnvoyFilter", "edge/limit", `configPatches: [{applyTo: CLUSTER, match: {cluster: {service: c.api@}},
  patch: {operation: MERGE, value: {connect_timeout: 1s}}}]`)
	observed := webToA + "shop,web,db.data\n"
	r := run(t, mesh, observed, Options{})
	for _, want := range []string{gatewayFilterFlag + "=true", `referenced-services="c.api@"`, `exportTo=".,shop"`, "values: [ops]"} {
		if !strings.Contains(fmt.Sprint(r.Notes), expand(want)) {
			t.Errorf("no %s in %v; skipped: %v", want, r.Notes, r.Skipped)
		}
	}
	// No route explains this request, so a filter must select its cluster at runtime.
	r = run(t, mesh, observed+"edge,in,a.ops", Options{})
	if len(r.Notes) != 1 || r.Notes[0].Kind != ExportTo || len(r.Skipped) != 1 {
		t.Errorf("notes: %v; skipped: %v", r.Notes, r.Skipped)
	}
}

// TestRequestsAreCompared changes only a server, which the client's xDS does not show.
func TestRequestsAreCompared(t *testing.T) {
	for app, unsafe := range map[string]bool{"a": true, "b": false} {
		snap, o := prepare(t, baseMesh(), webToA, Options{Namespace: "shop"})
		head, _ := prepare(t, baseMesh()+object("AuthorizationPolicy", "api/deny",
			"selector: {matchLabels: {app: "+app+"}}, action: DENY, rules: [{to: [{operation: {paths: [/admin]}}]}]"), "", o)
		before, errBefore := audit.Compute(snap, o.auditOptions())
		after, errAfter := audit.Compute(head, o.auditOptions())
		if err := errors.Join(errBefore, errAfter); err != nil {
			t.Fatal(err)
		}
		b := newBaseline(before, before.Mesh().Clusters[0], o.Traffic)
		sidecars := newProposer(newInvocation(t.Context(), b, o), gatherEvidence(b, 0, o.Force).inNamespace(o.Namespace), nil)
		reason, err := newAdvisor(sidecars).checkNote(&Note{Kind: ExportTo}, after)
		if err != nil || strings.HasPrefix(reason, "Requests from shop/web to a.api") != unsafe {
			t.Errorf("policy on %s: %q, %v", app, reason, err)
		}
	}
}

// FuzzNames checks that no surrounding text hides a host, and that no name produces an invalid Sidecar.
func FuzzNames(f *testing.F) {
	snap, _ := prepare(f, baseMesh(), "", Options{})
	x := dependency.NewHosts(mesh.New(snap).Views[0])
	for _, seed := range []string{"", "http://[::1]:80/", "outbound_.80_._.x.y.svc", "..svc *.svc -.-.svc", "type.googleapis.com/"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		found := needs{}
		for _, host := range x.NamedIn(text + "|A.api:" + text) {
			found.add(host, "named")
		}
		if !found.has(expand("a.api@")) {
			t.Errorf("a.api was not found in %v", found)
		}
		l := &hostList{namespace: "shop", lines: needs{}, patterns: map[string][]string{}, limits: []entry{{"*", "*"}}}
		l.addUndefined(x, found)
		for line := range l.lines {
			if !validEntry(line) {
				t.Errorf("invalid entry %q", line)
			}
		}
	})
}
