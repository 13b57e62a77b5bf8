package bigmesh

import (
	"fmt"
	"strings"
)

const unreadyPod = `---
apiVersion: v1
kind: Pod
metadata: {name: crashing, namespace: %s, labels: {app: crashing, security.istio.io/tlsMode: istio}}
spec: {containers: [{name: app, image: "crashing:1.0"}, {name: istio-proxy, image: "istio/proxyv2:1.31.0", args: [proxy, sidecar]}]}
status: {phase: Running, podIP: 192.0.2.7, conditions: [{type: Ready, status: "False"}]}
`

// habits gives each team a private Service, a private ServiceEntry and an HTTPRoute. Every tenth team has a workload
// at zero replicas, and one pod is not ready. These shares are assumptions.
func habits(teams []string) string {
	w := &companyWriter{}
	for i, team := range teams {
		w.uncalledService(&application{namespace: team, name: "admin"}, 1, "networking.istio.io/exportTo: '.'")
		w.addf("ServiceEntry", &application{namespace: team, name: "partner"},
			"hosts: [%s.partner.example], exportTo: ['.'], resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]", team)
		search := &application{namespace: team, name: "search"}
		w.uncalledService(search, 1, "")
		w.addf("HTTPRoute", search, "parentRefs: [{group: '', kind: Service, name: search}], "+
			"rules: [{backendRefs: [{name: search, port: 80}], timeouts: {request: 5s}}]")
		if i%10 == 0 {
			w.uncalledService(&application{namespace: team, name: "retired"}, 0, "")
		}
	}
	crashing := &application{namespace: teams[len(teams)-1], name: "crashing"}
	return w.manifests.String() + httpService(crashing) + fmt.Sprintf(unreadyPod, crashing.namespace)
}

func control(teams []string) string {
	w := &companyWriter{}
	for _, team := range teams {
		w.uncalledService(&application{namespace: team, name: "extra"}, 1, "")
	}
	return w.manifests.String()
}

func httpService(app *application) string {
	return manifest("Service", app, "selector: {app: "+app.name+"}, ports: [{name: http, port: 80, targetPort: 8080}]")
}

func (w *companyWriter) uncalledService(app *application, replicas int, annotations string) {
	w.manifests.WriteString(strings.Replace(httpService(app), "metadata: {", "metadata: {annotations: {"+annotations+"}, ", 1))
	w.workload(app, "", replicas, "version: v1", "name: app, image: '"+app.name+":1.0'")
}
