package suggest

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
)

const supplyWorkloads = "Read the workloads from the cluster with --on live, or download their charts with --allow-network"

// UnseenNamespaces returns the namespaces that have workloads in the mesh, but none in the input.
func (r *Report) UnseenNamespaces() []string { return r.unseen }

// checkUnseen names the namespaces whose workloads the manifests lack. It fails if they have none of the observed sidecars.
func (tr *trafficReview) checkUnseen(seen *coverage, unknownClients []string) *unfitTrafficError {
	if tr.snap.Running() {
		return nil
	}
	observed := tr.namespacesWithoutInput(seen, unknownClients)
	isScraped := func(c *client) bool { return c.coverage.Status == traffic.Observed }
	hasObservedSidecar := len(seen.applicationNamespaces) > 0 || slices.ContainsFunc(tr.sidecarClients(), isScraped)
	releases := tr.unrenderedReleases()
	isBlocked := (tr.CheckOnly || tr.AddOnly) && slices.ContainsFunc(observed, releases.has) // see blockOnHiddenClients
	if len(observed) > 0 && !hasObservedSidecar && !isBlocked && !tr.force {
		return unfitTraffic("the traffic data does not match this mesh: the input has none of its sidecars, such as those in "+examples(observed),
			supplyWorkloads)
	}
	unseen := observed
	targets := tr.targetsByNamespace()
	for i := range tr.snap.Namespaces {
		ns := &tr.snap.Namespaces[i]
		if releases.has(ns.Name) && injection.Requested(ns.Labels) && len(targets[ns.Name]) == 0 {
			unseen = append(unseen, ns.Name)
		}
	}
	slices.Sort(unseen)
	tr.report.unseen = slices.DeleteFunc(slices.Compact(unseen), func(name string) bool { return tr.Namespace != "" && name != tr.Namespace })
	if len(tr.report.unseen) > 0 && !tr.CheckOnly {
		tr.remarkf("The input lacks the workloads of these namespaces, so they get no Sidecar: %s. %s.",
			examples(tr.report.unseen), supplyWorkloads)
	}
	return nil
}

// namespacesWithoutInput returns the namespaces of unknown clients in which the input has neither a sidecar nor another client.
// The clients in the root namespace are usually gateways.
func (tr *trafficReview) namespacesWithoutInput(seen *coverage, unknownClients []string) []string {
	targets := tr.targetsByNamespace()
	namespaces := map[string]bool{}
	for _, name := range unknownClients {
		namespace, _, isQualified := strings.Cut(name, "/")
		if isQualified && len(targets[namespace]) == 0 && !seen.applicationNamespaces[namespace] {
			namespaces[namespace] = true
		}
	}
	delete(namespaces, "unknown") // Istio's label for a client outside the mesh
	delete(namespaces, tr.views[0].RootNamespace)
	return sortedKeys(namespaces)
}
