package plugin

import (
	"context"

	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
)

// filter returns the arguments that select proxies, or "" if all proxies are compared.
func (o *diffOptions) filter() string {
	var args []string
	if o.selection.narrowed() {
		args = append(args, o.selection.asked)
	}
	if namespace := o.sides.Namespace; namespace != "" && !o.allNamespaces && o.selection.Namespace != "" {
		args = append(args, "-n", namespace)
	}
	if o.selection.Labels != nil {
		args = append(args, "-l", o.selector)
	}
	return shell.Join(args...)
}

// checkOtherNamespaces keeps -n from hiding a failure if the flag describes the input. The user then might not
// have intended a filter.
func (o *diffOptions) checkOtherNamespaces(ctx context.Context, g *global, base, head *input.Mesh, d *result.Diff) error {
	namespace := o.selection.Namespace
	if namespace == "" || o.selection.narrowed() || o.selection.Labels != nil || !o.sides.UsesNamespace() || !gate.Passes(d, o.gates) {
		return nil
	}
	all := *o
	all.selection = selection{}
	unfiltered, err := all.analyze(ctx, g, base, head)
	if err == nil {
		d.Gaps = append(d.Gaps, gate.OutsideNamespace(unfiltered, o.gates, namespace)...)
	}
	return err
}
