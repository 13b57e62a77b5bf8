package verdict

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path"
	"strconv"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Lint runs the lint rules, and checks each suggested fix with the analysis of diff.
func Lint(ctx context.Context, snap *snapshot.Snapshot, o lint.Options) (*result.Lint, error) {
	current := sync.OnceValues(func() (*audit.Computation, error) {
		return audit.Compute(snap, audit.Options{WithZtunnels: true, Details: true, SharedRoutes: true, BriefReasons: true, Messages: true})
	})
	o.FixCost = func(fixed *snapshot.Snapshot) (*result.Cost, error) {
		before, err := current()
		if err != nil {
			return nil, err
		}
		after, err := before.Change(fixed, nil)
		if err != nil {
			return nil, err
		}
		if o.Traffic != nil {
			o.Traffic.Attribute(before.Mesh(), after.Mesh())
		}
		return costWith(ctx, before, after, change.Options{Traffic: o.Traffic})
	}
	return lint.Run(snap, o)
}

// Cost returns what a proposed fix changes for the mesh.
func Cost(ctx context.Context, before, after *audit.Computation) (*result.Cost, error) {
	return costWith(ctx, before, after, change.Options{})
}

func costWith(ctx context.Context, before, after *audit.Computation, o change.Options) (*result.Cost, error) {
	d, err := change.Diff(ctx, change.SideOf(before, "now"), change.SideOf(after, "with the fix"), o)
	if err != nil {
		return nil, err
	}
	cost := &result.Cost{Proxies: d.Summary.Changed, Failing: gate.FailingRequests(d), Bytes: d.Summary.Istiod.Delta()}
	for i := range d.Calls {
		if c := &d.Calls[i]; effect.IsLost(c) {
			cost.Example = describeFailure(c)
			break
		}
	}
	return cost, nil
}

func describeFailure(c *result.CallChange) string {
	name := c.From.Namespace + "/" + path.Base(cmp.Or(c.From.Workload, c.From.Name))
	client := "from " + name
	switch {
	case len(c.KnownClients) > 0:
		client = "from " + c.KnownClients[0].Client
	case c.From.Namespace == "":
		client = "from " + cmp.Or(c.From.Name, "a pod without a sidecar")
	case c.From.Kind == result.Router:
		client = "at gateway " + name
	}
	address := net.JoinHostPort(c.Call.Host, strconv.Itoa(c.Call.Port))
	return fmt.Sprintf("%s://%s%s %s: %s", c.Call.Protocol, address, c.Call.Path, client, c.After.Text)
}
