package placeholder

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// addHomes lets a gateway run beside other workloads in the namespace of one of its Gateways, if the input suggests that it does.
func (f *fit) addHomes(g gateway, role string) {
	for _, key := range f.gateways {
		if f.isApplication(key.Namespace) && (f.isAdmittedByOthers(key) || key == g.key && f.isDedicated(g, role)) {
			f.homes.Insert(key.Namespace)
		}
	}
}

// isAdmittedByOthers reports whether a route in another namespace admits the namespace of its Gateway by name.
func (f *fit) isAdmittedByOthers(gateway snapshot.Key) bool {
	trial := f.newFit([]snapshot.Key{gateway}, f.known)
	trial.homes.Insert(gateway.Namespace)
	isAtHome := func(id identity) bool { return id.exact(attribute{kind: namespaceName}) == gateway.Namespace }
	for _, e := range []*evidence{f.before(), f.after()} {
		_, admitted := trial.admittedIn(e)
		for key, set := range admitted {
			if key.route.Namespace != gateway.Namespace && slices.ContainsFunc(set, isAtHome) {
				return true
			}
		}
	}
	return false
}

// isDedicated reports whether a Gateway might select a team's own gateway. Its selector must differ from those of Istio's charts,
// and either name the team's namespace or leave no other way for the routes to work.
func (f *fit) isDedicated(g gateway, role string) bool {
	isStandard := slices.Contains(profileRoles, role) || slices.Contains(chartRoles, role) || strings.HasPrefix(role, aksRole)
	if isStandard || g.hasPrivateSelector() {
		return false
	}
	return strings.Contains("-"+role+"-", "-"+g.key.Namespace+"-") || f.newFit(f.gateways, f.known).hasNoWorkingRoute()
}

// hasNoWorkingRoute reports whether the base has routes, none of which admits a gateway before or after the change.
func (f *fit) hasNoWorkingRoute() bool {
	_, before := f.admittedIn(f.before())
	_, after := f.admittedIn(f.after())
	for key, was := range before {
		if len(was)+len(after[key]) > 0 {
			return false
		}
	}
	return len(before) > 0
}
