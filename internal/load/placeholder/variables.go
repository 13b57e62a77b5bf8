package placeholder

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// hostVariable matches the placeholder value of a Flux variable that contains a host or domain name.
var hostVariable = regexp.MustCompile(`var-[a-z0-9-]+\.invalid`)

// hostValues replaces such placeholders with values under which routes match their Gateways.
// A placeholder that maps to itself keeps its value.
type hostValues map[string]string

func (v hostValues) expand(text string) string {
	return hostVariable.ReplaceAllStringFunc(text, func(name string) string { return cmp.Or(v[name], name) })
}

// lostSubstitutions returns the placeholders that an existing route or Gateway of Istio gains, as when a change removes postBuild.
// To fill those in would hide that its hosts change. A plain manifest has no postBuild to lose: only --var substituted it.
func lostSubstitutions(base, head *index) sets.Set[string] {
	lost, before, after := sets.New[string](), declaredHosts(base.files), declaredHosts(head.files)
	for key, isForeign := range head.foreignResources() {
		if isForeign {
			delete(after, key)
		}
	}
	for _, o := range base.files.Objects {
		key := keyOf(o.Obj)
		if o.ManagedBy != nil && len(after[key]) > 0 {
			lost = lost.Union(placeholdersIn(after[key]).Difference(placeholdersIn(before[key])))
		}
	}
	return lost
}

func placeholdersIn(hosts []string) sets.Set[string] {
	return sets.New(hostVariable.FindAllString(strings.Join(hosts, " "), -1)...)
}

func allPlaceholders(files *load.Result) sets.Set[string] {
	return placeholdersIn(slices.Concat(slices.Collect(maps.Values(declaredHosts(files)))...))
}

// givenValues applies --var to the domains that a Flux Kustomization leaves unsubstituted, because something else must substitute them.
// It takes only those of the first revision.
func givenValues(first Input, lost sets.Set[string]) hostValues {
	values := hostValues{}
	if len(first.Variables) == 0 {
		return values
	}
	unset := allPlaceholders(first.Files).Difference(lost)
	for _, assignment := range first.Variables {
		name, value, _ := strings.Cut(assignment, "=")
		placeholder := load.UnsetDomain(name)
		if value != "" && unset.Has(placeholder) {
			values[placeholder] = value
		}
	}
	return values
}

// replace expands the placeholders in routes, Gateways and policies. It reports whether there is any value.
func (v hostValues) replace(files *load.Result) bool {
	if len(v) == 0 {
		return false
	}
	for i := range files.Objects {
		o := &files.Objects[i]
		if group := o.Obj.GetObjectKind().GroupVersionKind().Group; group == gatewayv1.GroupName || strings.HasSuffix(group, ".istio.io") {
			o.Obj = rewritten(o.Obj, v.expand)
		}
	}
	return true
}

// declaredHosts returns the hosts of each Gateway and route.
func declaredHosts(files *load.Result) map[snapshot.Key][]string {
	hosts := map[snapshot.Key][]string{}
	for _, o := range files.Objects {
		var list []string
		var hostnames []gatewayv1.Hostname
		switch obj := o.Obj.(type) {
		case *networkingv1.VirtualService:
			list = obj.Spec.GetHosts()
		case *networkingv1.Gateway:
			for _, s := range obj.Spec.GetServers() {
				for _, host := range s.GetHosts() {
					list = append(list, host[strings.Index(host, "/")+1:])
				}
			}
		case *gatewayv1.Gateway:
			for _, l := range obj.Spec.Listeners {
				hostnames = append(hostnames, *cmp.Or(l.Hostname, new(gatewayv1.Hostname("*"))))
			}
		case *gatewayv1.HTTPRoute:
			hostnames = obj.Spec.Hostnames
		case *gatewayv1.GRPCRoute:
			hostnames = obj.Spec.Hostnames
		case *gatewayv1.TLSRoute:
			hostnames = obj.Spec.Hostnames
		default:
			continue
		}
		for _, host := range hostnames {
			list = append(list, string(host))
		}
		hosts[keyOf(o.Obj)] = list
	}
	return hosts
}

// pairUnset gives a variable that nothing substitutes the placeholder that it has in other hosts.
func (v hostValues) pairUnset(x *index, lost sets.Set[string]) {
	names := allPlaceholders(x.files)
	for name := range names.Difference(lost) {
		if rest, isUnset := strings.CutPrefix(name, "var-unset-"); isUnset && names.Has("var-"+rest) {
			v[name] = "var-" + rest
			v[v[name]] = v[name]
		}
	}
}

// infer adds values for the route hosts that match no host of their Gateways, and then fixes all placeholders of the revision.
// A later revision therefore cannot choose a value that hides its own mismatch.
func (v hostValues) infer(x *index) {
	hosts, served := declaredHosts(x.files), map[result.Ref][]string{}
	for _, p := range x.parents {
		served[p.from] = append(served[p.from], hosts[p.gateway]...)
	}
	for _, route := range slices.SortedFunc(maps.Keys(served), compareRefs) {
		for _, host := range hosts[inventory.KeyOf(route)] {
			if !slices.ContainsFunc(served[route], func(s string) bool { return hostname.Overlap(v.expand(s), v.expand(host)) }) {
				v.match(host, served[route])
			}
		}
	}
	for _, list := range hosts {
		for _, name := range hostVariable.FindAllString(strings.Join(list, " "), -1) {
			v[name] = cmp.Or(v[name], name)
		}
	}
}

// replacedHostGaps reports the edited hosts that equal an earlier host only because of the value inferred for an unset variable.
func (v hostValues) replacedHostGaps(base, head *load.Result) (gaps []result.Gap) {
	before, after := declaredHosts(base), declaredHosts(head)
	for _, o := range head.Objects {
		key := keyOf(o.Obj)
		for _, host := range after[key] {
			replaces := func(old string) bool { return v.expand(old) == v.expand(host) && !slices.Contains(after[key], old) }
			if strings.Contains(host, "var-unset-") && slices.ContainsFunc(before[key], replaces) {
				gaps = append(gaps, effect.Unknown("variable-in-host", refOf(o),
					effect.Problem("the change replaces a host with %s, which contains an unset variable.", host).
						Next("Use --var KEY=VALUE to set it.")))
			}
		}
	}
	return gaps
}

// match chooses a value that makes a route's host equal to one of the Gateway's hosts, or part of it if that is a wildcard.
func (v hostValues) match(host string, served []string) {
	for _, server := range served {
		domain, wildcard := strings.CutPrefix(server, "*.")
		example, parent := v.expand(server), v.expand(host)
		if wildcard {
			example = strings.TrimSuffix(hostVariable.FindString(host), ".invalid") + "." + v.expand(domain)
			if prefix := hostVariable.Split(host, 2)[0]; prefix != host {
				example = prefix + example
			}
			_, parent, _ = strings.Cut(parent, ".")
		}
		if v.solve(host, example) || v.solve(domain, parent) {
			return
		}
	}
}

// solve sets the only placeholder in a template so that the template yields the text, if that is possible.
func (v hostValues) solve(template, text string) bool {
	name, literals := hostVariable.FindString(template), hostVariable.Split(template, -1)
	if len(literals) != 2 || v[name] != "" || strings.Contains(text, name) {
		return false
	}
	value, hasPrefix := strings.CutPrefix(text, literals[0])
	value, hasSuffix := strings.CutSuffix(value, literals[1])
	if !hasPrefix || !hasSuffix || value == "" || strings.Contains(value, "*") {
		return false
	}
	v[name] = value
	for _, other := range hostVariable.FindAllString(value, -1) {
		v[other] = cmp.Or(v[other], other)
	}
	return true
}

// apply replaces the placeholders, and states the assumption. It reports whether there was a value to apply.
func (v hostValues) apply(files *load.Result) bool {
	var assignments []string
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if v[name] != name {
			assignments = append(assignments, name+" is "+v[name])
		}
	}
	if len(assignments) == 0 {
		return false
	}
	v.replace(files)
	files.Gaps = append(files.Gaps, result.Gap{Kind: result.Assumed, Counted: true, Text: fmt.Sprintf(
		"Some route hosts contain variables with unknown values. mesh-audit assumes the following values, "+
			"which make the routes match their Gateways: %s. Use --var KEY=VALUE to set the real values.", strings.Join(assignments, ", "))})
	return true
}
