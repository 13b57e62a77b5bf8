package plugin

import (
	"errors"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/expect"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// allPods lists the selected pods, with or without a proxy.
func allPods(m *audit.Mesh, s audit.Selection) []result.Proxy {
	return append(audit.ProxiesOf(m, s), audit.Unproxied(m, s)...)
}

// invalidNameError marks a client name that is malformed, as opposed to one that the mesh lacks.
type invalidNameError struct{ error }

// testClients returns one pod of each workload that a test's "from" selects and its "except" does not.
func testClients(g *global, m *audit.Mesh, c *expect.Call) ([]result.Proxy, error) {
	clients, err := podsNamed(g, m, c.From)
	if err != nil {
		return nil, err
	}
	excepted := map[string]bool{}
	for _, name := range c.Except {
		pods, err := podsNamed(g, m, name)
		if err != nil {
			return nil, err
		}
		for i := range pods {
			excepted[workloadOf(&pods[i])] = true
		}
	}
	if clients = slices.DeleteFunc(firstOfEach(clients), func(p result.Proxy) bool { return excepted[workloadOf(&p)] }); len(clients) == 0 {
		return nil, errors.New("\"except\" excludes every client")
	}
	return clients, nil
}

// podsNamed resolves the name of a client, "*" or NAMESPACE/*. A pattern omits waypoints, which send no requests of their
// own, workloads at 0 replicas, and the pods of Kubernetes and istiod.
func podsNamed(g *global, m *audit.Mesh, name string) ([]result.Proxy, error) {
	if !expect.IsPattern(name) {
		chosen, err := selectionOf(g, []string{name}, "", false)
		if err != nil {
			return nil, invalidNameError{err}
		}
		pods, err := chosen.named(m, allPods, nil)
		if err != nil && chosen.isSystemClient() {
			return []result.Proxy{{Name: chosen.asked}}, nil
		}
		return pods, err
	}
	namespace := strings.TrimSuffix(strings.TrimSuffix(name, "*"), "/")
	pods := slices.DeleteFunc(allPods(m, audit.Selection{Namespace: namespace}), func(p result.Proxy) bool {
		isSystem := namespace == "" && p.Kind == result.Pod && (p.Namespace == "kube-system" || p.Namespace == m.Views[0].RootNamespace)
		isRetired := p.Idle && mayBeRetired(m, &p)
		return isSystem || isRetired || p.Kind == result.Waypoint
	})
	if len(pods) == 0 {
		return nil, errors.New("no workload matches " + name)
	}
	return pods, nil
}

func mayBeRetired(m *audit.Mesh, p *result.Proxy) bool {
	return slices.ContainsFunc(m.Clusters, func(c *mesh.Cluster) bool {
		pod := snapshot.Find(c.Snapshot.Pods, snapshot.Key{Kind: "Pod", Namespace: p.Namespace, Name: p.Name})
		return c.ReportedName() == p.Cluster && pod != nil && idle.MayBeRetired(pod)
	})
}
