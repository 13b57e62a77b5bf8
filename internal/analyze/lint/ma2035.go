package lint

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/generated"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var policyFieldMisplaced = &Rule{
	ID: "MA2035", Name: "policy-field-misplaced", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{},
	Run: func(p *Pass) {
		for _, policy := range withMisplacedFields(p.input()) {
			if p.baseInput != nil && mayHaveDroppedFields(p.baseInput, p.input(), policy) {
				continue
			}
			for _, field := range policy.Layout.Misplaced {
				p.Report(result.Finding{
					Object: policy.Ref(), Field: field.Path,
					Message: fmt.Sprintf("%s has no field %s", policy.Kind, listIndex.ReplaceAllString(field.Path, "")),
					Cause: "kubectl rejects the manifest, and other tools apply it without the field. It belongs in " +
						strings.Join(field.Parents, " or ") + ".",
				})
			}
		}
	},
}

func withMisplacedFields(mesh *snapshot.Snapshot) (policies []*snapshot.Meta) {
	for _, cluster := range mesh.Clusters() {
		policies = appendMisplaced(policies, cluster.AuthorizationPolicies)
		policies = appendMisplaced(policies, cluster.PeerAuthentications)
		policies = appendMisplaced(policies, cluster.RequestAuthentications)
		policies = appendMisplaced(policies, cluster.NetworkPolicies)
	}
	return policies
}

func appendMisplaced[S any](list []*snapshot.Meta, policies []snapshot.Config[S]) []*snapshot.Meta {
	for i := range policies {
		if layout := policies[i].Layout; layout != nil && len(layout.Misplaced) > 0 {
			list = append(list, &policies[i].Meta)
		}
	}
	return list
}

// mayHaveDroppedFields reports whether the base has the same policy, but not from a manifest, so that its misplaced fields can be old.
func mayHaveDroppedFields(base, head *snapshot.Snapshot, policy *snapshot.Meta) bool {
	base, head = base.In(policy.Cluster), head.In(policy.Cluster)
	old := generated.FindMeta(base, policy.Key())
	if old == nil || old.Layout != nil {
		return false
	}
	before, _ := json.Marshal(base.SpecOf(policy.Key())) // both were decoded from JSON
	after, _ := json.Marshal(head.SpecOf(policy.Key()))
	return bytes.Equal(before, after)
}
