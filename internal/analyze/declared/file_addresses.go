package declared

import (
	"context"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// BlockedFileAddresses returns a blocking gap for each new external address in a mounted file that REGISTRY_ONLY blocks.
// It is no definite failure, because the application might never connect to that address.
func BlockedFileAddresses(ctx context.Context, head *dataplane.Network, before, after *dependency.Index,
	selects func(*Failure) bool,
) []result.Gap {
	added := dependency.NewFileAddresses(before, after)
	if len(added) == 0 {
		return nil
	}
	var gaps effect.Gaps
	c := newChecker(ctx, head, nil)
	for _, r := range added {
		if isOwnAddress(head, r) {
			continue
		}
		f := c.checkDependency(r, after, target{})
		if f == nil || len(f.Paths) == 0 || dataplane.Worst(f.Paths).Outcome.Reason != dataplane.RegistryOnly {
			continue
		}
		f.Declaration = result.Declaration{Kind: result.NewDependency, Object: r.Source}
		if selects(f) {
			gaps.Add(effect.Bind(effect.Unknown("file-url-blocked", r.Source,
				effect.Problem("a file of %s has a new address for %s, which REGISTRY_ONLY blocks.", r.Client, r.Host).
					Next("Add a ServiceEntry for the host. If the application never connects to it, accept the change."))))
		}
	}
	return gaps.List
}

// isOwnAddress reports a host and port that have the name of their workload and one of its container ports, as in a server section.
func isOwnAddress(n *dataplane.Network, r dependency.Record) bool {
	pod := n.Pod(dataplane.Source{Namespace: r.Client.Namespace, Workload: r.Client.Name})
	if pod == nil || r.Scheme != "" || !strings.HasPrefix(r.Host, r.Client.Name+".") {
		return false
	}
	isListed, _ := dataplane.DeclaresPort(pod.Pod, r.Port)
	return isListed
}
