package plugin_test

import (
	"cmp"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const listedWorkload = `apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}}
spec:
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  template:
    metadata: {labels: {app: {{ .Release.Name }}}}
    spec:
      serviceAccountName: {{ .Release.Name }}
      containers: [{name: app, image: app, env: [{name: URL, value: "{{ .Values.url }}"}]}]
---
apiVersion: v1
kind: Service
metadata: {name: {{ .Release.Name }}}
spec: {selector: {app: {{ .Release.Name }}}, ports: [{name: http, port: 80, targetPort: 8080}]}
`

// listedPolicy returns a template with one rule for each entry of some lists.
func listedPolicy(lists, rule string) string {
	return `apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: {{ .Release.Name }}}
spec:
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  rules:
  {{- range ` + lists + ` }}
  - ` + rule + `
  {{- end }}
`
}

func listedHosts(name, spec string) string {
	return `{{- range .Values.egress }}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: {{ $.Release.Name }}-` + name + `}
spec: {resolution: DNS, ` + spec + `}
{{- end }}
`
}

const (
	ruleForName   = "from: [{source: {principals: [cluster.local/ns/{{ $.Release.Namespace }}/sa/{{ . }}]}}]"
	ruleForFields = "from: [{source: {principals: [cluster.local/ns/{{ .namespace }}/sa/{{ .name }}]}}]"
	tlsHost       = "hosts: [{{ . }}], ports: [{number: 443, name: tls, protocol: TLS}]"
)

// schemaRequiring returns a schema for the entries of callers. Its other reference must not be followed.
func schemaRequiring(field string) string {
	return `{"properties": {"callers": {"items": {"$ref": "#/$defs/caller"}}, "tolerations": {"$ref": "other.json#/list"}},
		"$defs": {"caller": {"required": ["` + field + `"]}}}`
}

func oneEnvironment(fields string) string {
	return "fail-on: [lost, unreachable]\ndefault-environment: prod\nenvironments: {prod: {" + fields + "}}\n"
}

func sharedReleases() (releases string) {
	for _, name := range []string{"web", "cart", "pay"} {
		releases += "{name: " + name + ", namespace: shop, chart: ./chart, values: [" + name + ".yaml]}, "
	}
	return releases
}

// sharedChart has three releases in namespace shop. web calls pay.
func sharedChart() repository {
	return repository{
		".mesh-audit.yaml":              oneEnvironment("filename: [mesh], releases: [" + sharedReleases() + "]"),
		"mesh/mesh.yaml":                meshtest.Namespaces("shop") + meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}"),
		"chart/Chart.yaml":              "apiVersion: v2\nname: app\nversion: 1.0.0\n",
		"chart/values.yaml":             "tolerations: []\ncallers: []\negress: []\n",
		"chart/templates/workload.yaml": listedWorkload,
		"chart/templates/policy.yaml":   listedPolicy(".Values.callers", ruleForName),
		"web.yaml":                      "url: http://pay\n",
		"cart.yaml":                     "url: none\n",
		"pay.yaml":                      "callers:\n- web\n",
	}
}

// fluxReleases deploys the releases of sharedChart from an overlay.
func fluxReleases(payValues, patch string) repository {
	release := func(name, values string) string {
		return "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: " + name + ", namespace: shop}\nspec:\n" +
			"  chart: {spec: {chart: ./chart, sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}}}\n" +
			"  values:\n    " + values + "\n"
	}
	files := repository{
		".mesh-audit.yaml":        oneEnvironment("filename: [mesh], kustomize: [prod]"),
		"base/kustomization.yaml": "resources: [servers.yaml, cart.yaml]\n",
		"base/servers.yaml":       release("web", "url: http://pay") + "---\n" + release("pay", payValues),
		"base/cart.yaml":          release("cart", "url: none"),
		"prod/kustomization.yaml": "resources: [../base]\n",
		"web.yaml":                "", "cart.yaml": "", "pay.yaml": "",
	}
	if patch != "" {
		files["prod/kustomization.yaml"] += "patches: [{path: pay.yaml}]\n"
		files["prod/pay.yaml"] = release("pay", patch)
	}
	return files
}

func argoApplications(payValues string) repository {
	files := repository{".mesh-audit.yaml": oneEnvironment("filename: [mesh, base]"), "web.yaml": "", "cart.yaml": "", "pay.yaml": ""}
	byName := map[string]string{"web": "valuesObject: {url: http://pay}", "cart": "valuesObject: {url: none}", "pay": payValues}
	for name, values := range byName {
		files["base/"+name+".yaml"] = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: " + name + ", namespace: argocd}\n" +
			"spec:\n  destination: {server: https://kubernetes.default.svc, namespace: shop}\n" +
			"  source:\n    repoURL: https://git.example.com/deploy.git\n    path: chart\n    helm:\n      " + values + "\n"
	}
	return files
}

func TestPatchEditsValues(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("no git program")
	}
	const policy, hosts, external = "chart/templates/policy.yaml", "chart/templates/hosts.yaml", "https://api.fraud.example"
	const passedRules = "rules:\n    - from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]"
	passesRules := repository{policy: listedPolicy(".Values.rules", "{{ toJson . }}")}
	sidecar := "apiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: {{ .Release.Name }}}\n" +
		"spec:\n  workloadSelector: {labels: {app: {{ .Release.Name }}}}\n  egress:\n  - hosts:\n    - istio-system/*\n" +
		"    {{- range .Values.uses }}\n    - ./{{ . }}.shop.svc.cluster.local\n    {{- end }}\n" +
		"    {{- range .Values.egress }}\n    - ./{{ . }}\n    {{- end }}\n"
	twoServers := "{{- range $app, $values := .Values.apps }}\n---\n" + strings.NewReplacer(
		"{{ .Release.Name }}", "{{ $app }}", ".Values.", "$values.").Replace(listedPolicy(".Values.callers", ruleForName)) + "{{- end }}\n"
	fromConfigMap := fluxReleases("url: none\n  valuesFrom: [{kind: ConfigMap, name: pay}]", "")
	fromConfigMap["base/servers.yaml"] += "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: pay, namespace: shop}\n" +
		"data: {values.yaml: 'callers: [web]'}\n"
	for name, c := range map[string]struct {
		files repository
		url   string
		// added has the files of the patch, and the lines that it adds. If it is nil, the report must have no patch, and match advice.
		added  []string
		advice string
	}{
		"names": {added: []string{"pay.yaml", "- cart"}},
		"maps": {
			files: repository{policy: listedPolicy(".Values.callers", ruleForFields), "pay.yaml": "callers:\n- {name: web, namespace: shop}\n"},
			added: []string{"pay.yaml", "- {name: cart, namespace: shop}"},
		},
		"maps with limits": {
			files: repository{
				policy:     listedPolicy(".Values.callers", ruleForFields+"\n    to: [{operation: {methods: {{ toJson .methods }}}}]"),
				"pay.yaml": "callers:\n- name: web\n  namespace: shop\n  methods: [GET]\n  reason: shows the orders\n",
			},
			added: []string{"pay.yaml", "- name: cart", "  methods: [GET]", "  namespace: shop"},
		},
		"form of another release": {
			files: repository{
				policy:     listedPolicy(".Values.callers", ruleForFields),
				"web.yaml": "callers:\n- name: pay\n  namespace: shop\n", "pay.yaml": "url: http://web\n",
			},
			added: []string{"pay.yaml", "callers:", "- name: cart", "  namespace: shop"},
		},
		"first entry in an empty file": {
			files: repository{"web.yaml": "url: none\n", "pay.yaml": "{}\n"},
			added: []string{"pay.yaml", "callers:", "- cart"},
		},
		"policy and Sidecar": {
			files: repository{
				"chart/templates/sidecar.yaml": sidecar, hosts: listedHosts("{{ . }}", tlsHost+", exportTo: [.]"),
				"web.yaml": "url: http://pay\nuses: [pay]\n",
			},
			added: []string{"cart.yaml", "uses:", "- pay", "pay.yaml", "- cart"},
		},
		"one entry for a host and its import": {
			files: repository{"chart/templates/sidecar.yaml": sidecar, hosts: listedHosts("{{ . }}", tlsHost+", exportTo: [.]")},
			url:   external, added: []string{"cart.yaml", "egress:", "- api.fraud.example"},
		},
		"host and port": {
			files: repository{
				hosts: listedHosts("{{ .name }}",
					"hosts: [{{ .host }}], exportTo: [.], ports: [{number: {{ .port }}, name: tls, protocol: TLS}]"),
				"cart.yaml": "url: none\negress:\n- {host: api.cards.example, name: cards, port: 443}\n",
			},
			url: external + ":8443", added: []string{"cart.yaml", "- {name: api-fraud-example, host: api.fraud.example, port: 8443}"},
		},
		"the environment replaces the list": {
			files: repository{
				".mesh-audit.yaml": strings.Replace(sharedChart()[".mesh-audit.yaml"], "[pay.yaml]", "[pay.yaml, pay-prod.yaml]", 1),
				"pay-prod.yaml":    "callers:\n- web\n",
			},
			added: []string{"pay-prod.yaml", "- cart"},
		},
		"the shortest form": {
			files: repository{
				policy:     listedPolicy(".Values.callers", strings.Replace(ruleForFields, ".namespace", `.namespace | default "shop"`, 1)),
				"pay.yaml": "callers:\n- {name: gateway, namespace: edge}\n- {name: web}\n",
			},
			added: []string{"pay.yaml", "- {name: cart}"},
		},
		"two servers in one release": {
			files: repository{policy: twoServers, "pay.yaml": "apps:\n  books:\n    callers: [job]\n  pay:\n    callers: [web]\n"},
			added: []string{"pay.yaml", "    callers: [web, cart]"},
		},
		"helmfile": {
			files: repository{
				".mesh-audit.yaml": oneEnvironment("filename: [mesh, helmfile.yaml]"),
				"helmfile.yaml":    "releases: [" + sharedReleases() + "]\n",
			},
			added: []string{"pay.yaml", "- cart"},
		},
		"Flux with a ConfigMap": {files: fromConfigMap, advice: `callers comes from a ConfigMap`},
		"Flux":                  {files: fluxReleases("callers:\n    - web", ""), added: []string{"base/servers.yaml", "    - cart"}},
		"Flux overlay":          {files: fluxReleases("callers: [old]", "callers:\n    - web"), added: []string{"prod/pay.yaml", "    - cart"}},
		"Flux with rules": {
			files: passesRules.withAll(fluxReleases(passedRules, "")),
			added: []string{
				"base/servers.yaml", "    - from: [{source: {principals: [cluster.local/ns/shop/sa/cart]}}]",
				"      to:", "      - operation:", `          ports: ["8080"]`,
			},
		},
		"Flux base of another overlay": {
			files:  fluxReleases("callers:\n    - web", "").withAll(repository{"staging/kustomization.yaml": "resources: [../base]\n"}),
			advice: `callers in base/servers.yaml would not change only`,
		},
		"Argo CD object": {
			files: argoApplications("valuesObject:\n        callers:\n        - web"), added: []string{"base/pay.yaml", "        - cart"},
		},
		"Argo CD text": {
			files: argoApplications("values: |\n        callers:\n        - web"), added: []string{"base/pay.yaml", "        - cart"},
		},
		"two lists": {
			files: repository{
				policy: listedPolicy("concat .Values.callers .Values.more", ruleForName), "chart/values.yaml": "callers: []\nmore: []\n",
			},
			advice: `shop/pay \(Helm release pay\).* callers in pay.yaml or into more`,
		},
		"two lists of the only release": {
			files: repository{
				".mesh-audit.yaml": oneEnvironment("filename: [mesh], releases: [{name: pay, namespace: shop, chart: ./chart, values: [pay.yaml]}, " +
					"{name: cart, namespace: shop, chart: ./client, values: [cart.yaml]}]"),
				"client/Chart.yaml": sharedChart()["chart/Chart.yaml"], "client/templates/workload.yaml": listedWorkload,
				policy: listedPolicy("concat .Values.callers .Values.more", ruleForName), "chart/values.yaml": "callers: []\nmore: []\n",
			},
			advice: `callers in pay.yaml or into more`,
		},
		"the entry opens another port": {
			files: repository{
				"chart/templates/workload.yaml": strings.Replace(listedWorkload, "8080}", "8080}, {name: http-admin, port: 9000}", 1),
			},
			advice: `with cart in callers of pay.yaml, .* would also open other access, such as pay.shop:9000 to shop/cart`,
		},
		"the entry opens a metrics port": {
			files: repository{
				"chart/templates/workload.yaml": strings.Replace(listedWorkload, "8080}", "8080}, {name: http-metrics, port: 9000}", 1),
			},
			added: []string{"pay.yaml", "- cart"},
		},
		"a metrics port that the others do not reach": {
			files: repository{
				"chart/templates/workload.yaml": strings.Replace(listedWorkload, "8080}", "8080}, {name: http-metrics, port: 9000}", 1),
				"mesh/deny.yaml": meshtest.Object("AuthorizationPolicy", "shop/no-metrics", "action: DENY",
					"rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}], to: [{operation: {ports: ['9000']}}]}]"),
			},
			advice: `would also open other access, such as pay.shop:9000 to shop/cart`,
		},
		"another client's ticket": {
			files: repository{
				policy:     listedPolicy(".Values.callers", ruleForFields),
				"pay.yaml": "callers:\n- {name: web, namespace: shop, ticket: SEC-7, approval: {id: 12}}\n",
			},
			advice: `callers in pay.yaml needs its own approval.id and ticket`,
		},
		"a field that the schema requires": {
			files: repository{
				policy:                     listedPolicy(".Values.callers", ruleForFields),
				"pay.yaml":                 "callers:\n- {name: web, namespace: shop, reason: shows the orders}\n",
				"chart/values.schema.json": schemaRequiring("reason"),
			},
			advice: `schema rejects the entry .* in callers in pay.yaml`,
		},
		"a schema that accepts the entry": {
			files: repository{
				policy:                     listedPolicy(".Values.callers", ruleForFields),
				"pay.yaml":                 "callers:\n- {name: web, namespace: shop}\n",
				"chart/values.schema.json": schemaRequiring("namespace"),
			},
			added: []string{"pay.yaml", "- {name: cart, namespace: shop}"},
		},
		"a list for all servers of the release": {
			files: repository{
				policy: listedPolicy(".Values.callers", ruleForName) + "---\n" +
					strings.ReplaceAll(listedPolicy(".Values.callers", ruleForName), "{{ .Release.Name }}", "books-of-{{ .Release.Name }}x"),
			},
			advice: `callers in pay.yaml would also change AuthorizationPolicy books-of-payx`,
		},
		"the entry opens every namespace": {
			files: repository{hosts: listedHosts("{{ . }}", tlsHost)}, url: external, advice: `no entry .* of release cart`,
		},
		"only whole namespaces": {
			files: repository{
				policy:     listedPolicy(".Values.callers", "from: [{source: {namespaces: [{{ . }}]}}]"),
				"pay.yaml": "callers: [edge]\n", "web.yaml": "url: none\n",
			},
			advice: `add a rule for cluster.local/ns/shop/sa/cart to .* \(Helm release pay\)`,
		},
		"no edit at all": {
			files: repository{
				policy:     listedPolicy(".Values.callers", ruleForFields+"\n    to: [{operation: {methods: [{{ .method }}]}}]"),
				"pay.yaml": "url: none\ncallers: [{namespace: shop, name: web, method: GET}, {namespace: shop, name: job, method: PUT}]\n",
			},
			advice: `Helm release pay.*different limits`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			before := sharedChart().with(c.files)
			client := "cart.yaml"
			if before[client] == "" {
				client = "base/cart.yaml"
			}
			url := cmp.Or(c.url, "http://pay")
			commitAll(t, before, before.edited(t, client, "url: none", "url: "+url))
			status, patch, _ := run(t, "diff", "--base", "HEAD^", "-o", "patch")
			var added []string
			for line := range strings.Lines(patch) {
				if text, isAdded := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "+"); isAdded {
					added = append(added, strings.TrimPrefix(text, "++ b/"))
				}
			}
			isSame := slices.Equal(added, c.added)
			if status != 1 || !isSame || c.added == nil {
				_, report, stderr := run(t, "diff", "--base", "HEAD^")
				if status != 1 || !isSame {
					t.Fatalf("exit status %d, want 1 and a patch with %q\n%s%s", status, c.added, report, stderr)
				}
				expectText(t, strings.Join(strings.Fields(report), " "), c.advice, `!chart/templates/policy`)
				return
			}
			applyPatch(t, patch)
			if status, report, stderr := run(t, "explain", "shop/cart", url); status != 0 {
				t.Errorf("the request still fails\n%s%s%s", patch, report, stderr)
			}
		})
	}
}

// withAll is like with, but keeps the empty files, which stand for deletions.
func (r repository) withAll(files repository) repository {
	out := maps.Clone(r)
	maps.Copy(out, files)
	return out
}

// Every release reads a chart's templates and defaults, even a release that no file declares.
func TestPatchBindsNoChartToANamespace(t *testing.T) {
	const policy, settings = "chart/templates/policy.yaml", ".mesh-audit.yaml"
	release := func(fields string) string {
		return oneEnvironment("filename: [mesh], releases: [{name: pay, namespace: shop, chart: ./chart" + fields + "}]")
	}
	literal := func(namespace string) repository {
		rules := "rules: [{from: [{source: {principals: [cluster.local/ns/" + namespace + "/sa/web]}}]}]"
		return repository{policy: "apiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: pay}\n" +
			"spec: {selector: {matchLabels: {app: pay}}, " + rules + "}\n"}
	}
	inDefaults := repository{
		policy: listedPolicy(".Values.callers", ruleForFields), "chart/values.yaml": "url: none\ncallers: [{namespace: edge, name: web}]\n",
	}
	for name, c := range map[string]struct {
		files  repository
		edited string
	}{
		"template":                       {repository{policy: listedPolicy(`list "web"`, ruleForName)}, "mesh/"},
		"manifest without it":            {literal("edge"), "mesh/"},
		"manifest with it":               {literal("shop"), policy},
		"defaults of the only release":   {inDefaults, "chart/values.yaml"},
		"defaults below a release's own": {inDefaults.with(repository{settings: release(", values: [cart.yaml]")}), "cart.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			before := sharedChart().with(repository{settings: release(""), "chart/values.yaml": "url: none\n"}).with(c.files)
			commitAll(t, before, before.with(repository{"chart/templates/client.yaml": workerCalling("http://pay")}))
			status, report, _ := run(t, "diff", "--base", "HEAD^")
			if status != 1 || strings.Count(report, "+++ b/") != 1 || !strings.Contains(report, "+++ b/"+c.edited) {
				t.Errorf("exit status %d, want 1 and a patch of only %s\n%s", status, c.edited, report)
			}
			if c.files[policy] == inDefaults[policy] {
				expectText(t, strings.Join(strings.Fields(report), " "), `adds \{name: worker, namespace: shop\} to callers in `+c.edited)
			}
		})
	}
}

// One Sidecar lacks hosts from two lists, and another failure has no repair.
func TestPatchBesideAnotherFailure(t *testing.T) {
	sidecar := "apiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: {{ .Release.Name }}}\n" +
		"spec:\n  workloadSelector: {labels: {app: {{ .Release.Name }}}}\n  egress:\n  - hosts:\n    - istio-system/*\n" +
		"    {{- range .Values.uses }}\n    - ./{{ . }}.shop.svc.cluster.local\n    {{- end }}\n" +
		"    {{- range .Values.egress }}\n    - ./{{ . }}\n    {{- end }}\n"
	before := sharedChart().with(repository{
		"chart/templates/sidecar.yaml":  sidecar,
		"chart/templates/hosts.yaml":    listedHosts("{{ . }}", tlsHost+", exportTo: [.]"),
		"chart/templates/workload.yaml": strings.Replace(listedWorkload, `"}]}]`, `"}, {name: API_URL, value: "{{ .Values.api }}"}]}]`, 1),
		"web.yaml":                      "url: http://pay\nuses: [pay]\n",
	})
	commitAll(t, before, before.with(repository{
		"cart.yaml": "url: http://pay\napi: https://api.fraud.example\n",
		"web.yaml":  before["web.yaml"] + "api: http://pay.shop.svc.cluster.local:81\n",
	}))
	_, report, _ := run(t, "diff", "--base", "HEAD^")
	expectText(t, strings.Join(strings.Fields(report), " "), `adds pay to uses in cart.yaml`, `adds api.fraud.example to egress in cart.yaml`,
		`adds cart to callers in pay.yaml`, `still does not pass, because of requests to pay.shop\.`, `!chart/templates/sidecar`)
}
