package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// Filter selects the findings that Run reports. The whole mesh is analyzed regardless.
// The zero Filter selects all findings.
type Filter struct {
	// Namespaces selects the findings whose resource is in, or is, one of these namespaces.
	Namespaces []string
	// Labels selects the findings that affect a proxy whose pod labels match.
	Labels func(map[string]string) bool
}

// apply returns the selected findings. It counts the others in the report, and removes
// the inconclusive checks of other namespaces from it.
func (f Filter) apply(p *Pass, findings []*finding, report *result.Lint) []*finding {
	groups := f.selectedGroups(p)
	affectsSelected := func(found *finding) bool {
		for g := range found.touched {
			if groups[g.ID] {
				return true
			}
		}
		return f.Labels == nil
	}
	total := len(findings)
	findings = slices.DeleteFunc(findings, func(found *finding) bool { return f.excludes(found.Object) || !affectsSelected(found) })
	report.Filtered += total - len(findings)
	report.Unjudged = slices.DeleteFunc(slices.Clone(report.Unjudged), func(u result.Unjudged) bool {
		return !u.Object.IsZero() && f.excludes(u.Object)
	})
	report.NotJudged = len(report.Unjudged)
	return findings
}

func (f Filter) excludes(object result.Ref) bool {
	if object.Kind == "Namespace" {
		object.Namespace = object.Name
	}
	return len(f.Namespaces) > 0 && !slices.Contains(f.Namespaces, object.Namespace)
}

// selectedGroups returns the IDs of the groups that contain a proxy with matching labels.
func (f Filter) selectedGroups(p *Pass) map[string]bool {
	if f.Labels == nil {
		return nil
	}
	pods, groups := map[string]bool{}, map[string]bool{}
	for _, proxy := range audit.ProxiesOf(p.Mesh, audit.Selection{Labels: f.Labels}) {
		pods[proxy.Namespace+"/"+proxy.Name] = true
	}
	for i := range p.Audit.Proxies {
		if proxy := &p.Audit.Proxies[i]; pods[proxy.Namespace+"/"+proxy.Name] {
			groups[proxy.Group] = true
		}
	}
	return groups
}
