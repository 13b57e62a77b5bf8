package effect

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// IsInjectionLabel reports whether a changed field selects an injector.
func IsInjectionLabel(f result.FieldChange) bool {
	return strings.HasSuffix(f.Path, ".istio-injection") || strings.Contains(f.Path, "istio.io/rev")
}

// MoveWithSettings returns a move that one of some inputs starts, between revisions whose settings differ. It returns nil if there is none.
// The effects of such an input come from those settings.
func MoveWithSettings(d *result.Diff, ids []string) *result.RevisionMove {
	for i := range d.RevisionMoves {
		move := &d.RevisionMoves[i]
		isCause := func(in result.Input) bool { return slices.Contains(ids, in.ID) && startsMove(&in, move) }
		if len(move.Settings) > 0 && slices.ContainsFunc(d.Inputs, isCause) {
			return move
		}
	}
	return nil
}

func startsMove(in *result.Input, move *result.RevisionMove) bool {
	ref, editsLabel := in.Ref(), slices.ContainsFunc(in.Fields, IsInjectionLabel)
	switch {
	case ref.Kind == "MutatingWebhookConfiguration":
		return true
	case ref.Kind == "Namespace":
		return editsLabel && slices.Contains(move.Namespaces, ref.Name)
	case in.Base.IsZero() && (ref.Name == "istiod-"+move.To || ref.Name == "istio-"+move.To): // the workloads follow a new revision
		return true
	case IsWorkload(ref.Kind), ref.Kind == "Gateway.gateway.networking.k8s.io":
		return (editsLabel || move.Starts == result.MoveOnApply) && slices.Contains(move.Namespaces, ref.Namespace)
	}
	return false
}
