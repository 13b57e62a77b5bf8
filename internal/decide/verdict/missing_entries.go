package verdict

import (
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
)

// markGuessedNamespaces marks the requests from and to namespace default, if manifests are there only because they name none.
func markGuessedNamespaces(c comparison) {
	if !c.GuessesNamespace {
		return
	}
	for i := range c.report.Calls {
		call := &c.report.Calls[i]
		hasGuessedRoute := call.Declaration != nil && call.Declaration.Object.Namespace == metav1.NamespaceDefault
		hasGuessedClient := call.From.Namespace == metav1.NamespaceDefault && call.From.Kind != result.Router
		call.HasGuessedNamespace = hasGuessedRoute || hasGuessedClient || strings.Contains(call.Host, ".default.svc.")
	}
}

// locateMissingEntries cites the patch or values file that replaces a list, if a check without a repair needs an entry in it.
// An edit of the resource's own manifest would have no effect. Errors only leave that manifest as the location.
func (r runner) locateMissingEntries(ctx context.Context, checks []*Check) {
	checks = slices.DeleteFunc(slices.Clone(checks), func(c *Check) bool {
		return len(c.repair.Edits) > 0 || len(incompleteLists(c.Report)) == 0
	})
	if len(checks) == 0 {
		return
	}
	repository, err := r.openRepository(ctx, checks, delivery.OnlyInput)
	if err != nil {
		return
	}
	for _, c := range checks {
		for object, field := range incompleteLists(c.Report) {
			if file := repository.FileOfList(c.name, *object, field); file != "" {
				object.Source = result.Source{File: file}
			}
		}
	}
}

// incompleteLists returns the resources of the causes that lack an entry, with the field of each list.
func incompleteLists(d *result.Diff) map[*result.Ref]string {
	lists := map[*result.Ref]string{}
	for i := range d.Calls {
		for j := range d.Calls[i].Why {
			c := &d.Calls[i].Why[j]
			object := &c.Object
			if !c.Requires.IsZero() {
				object = &c.Requires
			}
			switch {
			case c.Missing == "" || c.Word == result.CauseStaleRoute:
			case object.Kind == "NetworkPolicy":
				lists[object] = c.Field
			case object.Kind == "Gateway":
				lists[object] = "spec.servers[0].hosts"
			default:
				lists[object] = "spec.listeners"
			}
		}
	}
	return lists
}
