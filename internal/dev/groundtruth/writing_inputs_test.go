package groundtruth

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// callSecretDomain sends one call to a host whose domain is a variable, and whose ServiceEntry is in another repository.
func callSecretDomain(_ *testing.T, r *repository, d dice) {
	c := &r.calls[d.IntN(len(r.calls))]
	for !c.wasRecordedWithin(keptDays) {
		c = &r.calls[d.IntN(len(r.calls))]
	}
	c.to = &service{namespace: "elsewhere", name: "bank.hidden", kind: serviceEntry, port: 80}
	r.skippable = c.client.namespace
	r.flags = append(r.flags, "--var", "DOMAIN=hidden.example.com")
	r.files[prodDirectory+"/bank.yaml"] = pick(d, []string{
		meshtest.Object("DestinationRule", "shop/bank", "host: 'bank.${DOMAIN}'"),
		meshtest.Object("ServiceEntry", "api/auth", "hosts: ['auth.${DOMAIN}'], ports: [{name: http, number: 80, protocol: HTTP}]"),
		"{apiVersion: v1, kind: ConfigMap, metadata: {namespace: shop, name: urls}, data: {bank: 'http://bank.${DOMAIN}'}}\n",
	})
}

// addStaging adds an environment with the same manifests and some more workloads, and returns its clients.
// Neither environment has saved traffic.
func addStaging(r *repository, d dice) []*workload {
	for name, text := range maps.Clone(r.files) {
		if path.Dir(name) == prodDirectory {
			r.files["staging/"+path.Base(name)] = text
		}
	}
	r.files[".mesh-audit.yaml"] = "default-environment: prod\nenvironments: {prod: prod, staging: staging}\n"
	clients := slices.Clone(r.clients)
	for i := range 1 + d.IntN(3) {
		preview := &workload{namespace: pick(d, []string{"shop", "tools"}), name: fmt.Sprint("preview", i)}
		r.files["staging/"+preview.name+".yaml"] = meshtest.Workload{Name: preview.String()}.String()
		clients = append(clients, preview)
	}
	return clients
}

func useOwnTraffic(_ *testing.T, r *repository, d dice) {
	addStaging(r, d)
	r.flags = append(r.flags, "--traffic", "traffic.json")
}

// useStagingTraffic updates prod with the traffic of a cluster in which the same clients call other servers.
func useStagingTraffic(_ *testing.T, r *repository, d dice) {
	staging := &repository{clients: addStaging(r, d), servers: slices.Clone(r.servers)}
	d.Shuffle(len(staging.servers), func(i, j int) { staging.servers[i], staging.servers[j] = staging.servers[j], staging.servers[i] })
	for _, client := range staging.clients {
		staging.addCalls(d, client)
	}
	r.files["staging.json"] = staging.traffic()
	r.flags = append(r.flags, "--traffic", "staging.json")
	r.mayRefuse = true
}
