package dependency

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// Usage counts the services that the proxies of an audit receive, and those that they are known to use. It requires traffic data.
func (x *Index) Usage(a *result.Audit) *result.ServiceUsage {
	servicesByScope := map[string]int{}
	for i := range a.Scopes {
		servicesByScope[a.Scopes[i].ID] = a.Scopes[i].Services
	}
	servicesByGroup := map[string]int{}
	for i := range a.Groups {
		servicesByGroup[a.Groups[i].ID] = servicesByScope[a.Groups[i].Scope]
	}
	usage := &result.ServiceUsage{}
	for _, view := range x.mesh.Views {
		scoper := scope.NewScoper(view, scope.NewRecorder())
		for _, proxy := range view.Proxies {
			selected := a.Find(proxy.Namespace, proxy.QualifiedName())
			switch {
			case selected == nil, proxy.Pod.Idle, proxy.Kind == mesh.WaypointProxy:
			case !x.Coverage().Of(proxy).ShowsAbsence():
				usage.Uncovered++
			default:
				received := servicesByGroup[selected.Group]
				usage.Proxies++
				usage.Received += received
				usage.Used += min(x.countUsed(ClientOf(proxy.Pod), scoper.For(proxy)), received)
			}
		}
	}
	return usage
}

// countUsed counts the imported hosts for which Needs has evidence.
func (x *Index) countUsed(c Client, imports *scope.Scope) int {
	records := x.records()
	used := map[string]bool{}
	for _, i := range records.byApplication[x.workloads().applicationOf(c)] {
		if r := &records.all[i]; !r.Weak && imports.Service(r.Host) != nil {
			used[r.Host] = true
		}
	}
	return len(used)
}
