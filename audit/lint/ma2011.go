package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/yamltext"
)

// revisionKinds are the kinds of which istiod reads only those of its revision (Istio
// pkg/config/labels and pilot/pkg/config/kube/crdclient).
var revisionKinds = []string{
	"VirtualService", "DestinationRule", "ServiceEntry", "Sidecar", "Gateway", "EnvoyFilter", "WorkloadEntry", "WorkloadGroup",
	"PeerAuthentication", "RequestAuthentication", "AuthorizationPolicy", "Telemetry", "WasmPlugin", "ProxyConfig",
}

var configOfNoRevision = &Rule{
	ID: "MA2011", Name: "config-of-no-revision", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Deployment"},
	Run: func(p *Pass) {
		var revisions, tags []string
		found := true
		for _, view := range p.Mesh.Views {
			revisions, tags = append(revisions, view.Revision), append(tags, view.Tags...)
			found = found && view.Istiod != nil
		}
		for _, table := range p.Mesh.Snapshot.Tables() {
			for m := range table.All() {
				label := m.Labels["istio.io/rev"]
				if label == "" || !slices.Contains(revisionKinds, m.Kind) || slices.Contains(revisions, label) {
					continue
				}
				if !found {
					p.NotJudged(m.Ref(), "cannot check revision %s because istiod is not in the input", label)
					continue
				}
				f := result.Finding{
					Object: m.Ref(), Field: "metadata.labels[istio.io/rev]",
					Message: "no istiod revision reads this resource",
					Cause:   noRevision(label, revisions, tags),
				}
				for _, view := range p.Mesh.Views {
					if slices.Contains(view.Tags, label) || !slices.Contains(tags, label) && meantBy(label, revisions) == view.Revision {
						f.Fix = []result.Fix{{Object: m.Ref(), Field: "metadata.labels", YAML: yamltext.Sprintf("istio.io/rev: %s", view.Revision)}}
					}
				}
				p.Report(f)
			}
		}
	},
}

// meantBy is the name that may be meant by one that there is not: the only one, or one that
// differs in a letter; empty: any may.
func meantBy(name string, names []string) string {
	for _, other := range names {
		if len(names) == 1 || snapshot.Nearly(other, name) {
			return other
		}
	}
	return ""
}

func noRevision(label string, revisions, tags []string) string {
	text := fmt.Sprintf("Revision %s was not found. Available revisions: %s.", label, strings.Join(revisions, ", "))
	if slices.Contains(tags, label) {
		text = fmt.Sprintf("%s is a revision tag, but a resource's istio.io/rev label must name a revision. Available revisions: %s.",
			label, strings.Join(revisions, ", "))
	}
	return text
}
