package change_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// installation returns a cluster's istiod, if it is a primary, and its east-west gateway, if it has a network of its own.
func installation(cluster string, primary bool, gatewayAddress string) (text string) {
	if primary {
		text = meshtest.Object("Deployment", "istio-system/istiod", "selector: {matchLabels: {app: istiod}}",
			"template: {metadata: {labels: {app: istiod}}, spec: {containers: [{name: discovery, image: 'pilot:1.31.0', args: [discovery], "+
				"env: [{name: CLUSTER_ID, value: "+cluster+"}]}]}}")
	}
	if gatewayAddress == "" {
		return text
	}
	network := "metadata: {labels: {topology.istio.io/network: " + cluster + "}, "
	service := meshtest.Object("Service", "edge/eastwest", "selector: {app: eastwest}", "ports: [{name: tls, port: 15443}]",
		"externalIPs: ["+gatewayAddress+"]")
	gateway := meshtest.GatewayWorkload("edge/eastwest")
	if primary { // the other gateways also get the endpoints of foreign networks
		gateway = strings.Replace(gateway, "auto", "auto, env: [{name: ISTIO_META_REQUESTED_NETWORK_VIEW, value: "+cluster+"}]", 1)
	}
	return text + "---\napiVersion: v1\nkind: Namespace\n" + network + "name: istio-system}\n" + gateway +
		strings.Replace(service, "metadata: {", network, 1) + meshtest.Object("Gateway", "edge/eastwest", "selector: {app: eastwest}",
		"servers: [{port: {number: 15443, name: tls, protocol: TLS}, tls: {mode: AUTO_PASSTHROUGH}, hosts: ['*.local']}]")
}

// joinClusters joins two clusters that have the same pod names and the same addresses.
func joinClusters(east, west *snapshot.Snapshot) *snapshot.Snapshot {
	west.MarkRemote("west")
	for i := range west.Pods {
		for j := 0; west.Pods[i].Proxy != nil && j < len(west.Pods[i].Proxy.Env); j++ {
			if variable := &west.Pods[i].Proxy.Env[j]; variable.Name == "ISTIO_META_CLUSTER_ID" {
				variable.Value = "west"
			}
		}
	}
	return east.WithCluster("west", west)
}

func twoClusters(t *testing.T, east, west *snapshot.Snapshot) revision {
	t.Helper()
	computed, err := audit.Compute(joinClusters(east, west), audit.Options{Details: true, Messages: true})
	if err != nil {
		t.Fatal(err)
	}
	return revision{Side: change.SideOf(computed, "")}
}

// TestPruningAcrossClusters compares the pruned search with the exhaustive one, for an edit in either cluster of each topology.
func TestPruningAcrossClusters(t *testing.T) {
	remoteEffects := 0
	for i := range uint64(max(editCount()/20, 4)) {
		seed := *firstSeed + 100 + i
		addresses := [][2]string{{"", ""}, {"198.51.100.1", "198.51.100.2"}}[seed%2]
		load := func(seed uint64, installed string) []*snapshot.Snapshot {
			random := meshtest.NewRandom(seed)
			return meshtest.Load(t, random.String()+installed, random.Edit().Edit().String()+installed)
		}
		east, west := load(seed, installation("east", true, addresses[0])), load(seed+1000, installation("west", seed%4 < 2, addresses[1]))
		base := twoClusters(t, east[0], west[0])
		for edited, head := range []revision{twoClusters(t, east[1], west[0]), twoClusters(t, east[0], west[1])} {
			pruned := searchDifferences(t, base, head, reach.Options{})
			exhaustive := searchDifferences(t, base, head, reach.Options{Exhaustive: true})
			wantSubset(t, fmt.Sprintf("seed %d.%d: only the exhaustive search found", seed, edited), exhaustive.requests, pruned.requests)
			wantSubset(t, fmt.Sprintf("seed %d.%d: only the pruned search found", seed, edited), pruned.requests, exhaustive.requests)
			for lost := range pruned.losses {
				if inWest := strings.Contains(lost.client, "@west"); inWest == (edited == 0) {
					remoteEffects++
				}
			}
			findings(t, base, head, change.Options{}) // the search for causes builds meshes from parts of both revisions
		}
	}
	if remoteEffects == 0 {
		t.Error("no edit broke a request from the other cluster, so the meshes do not test cross-cluster paths")
	}
}
