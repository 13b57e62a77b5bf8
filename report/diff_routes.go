package report

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// routeField matches a route of a VirtualService, Gateway API route or Ingress, or one of its match conditions.
var routeField = regexp.MustCompile(`^(spec\.(?:http|tls|tcp|rules)(?:\[\d+\]\.(?:match|matches|http\.paths))?\[)\d+\]$`)

var matchField = regexp.MustCompile(`\]\.(match|matches|path|uri|method|sniHosts)\b`)

// routeJSON has the fields that identify a routeField.
type routeJSON struct {
	Match, Matches []routeJSON
	URI            struct{ Exact, Prefix, Regex string }
	Path           any // a string in an Ingress
	SNIHosts       []string
	Route          []struct{ Destination struct{ Host string } }
	BackendRefs    []struct{ Name string }
}

// name returns the paths or SNI hosts of a route, or else its first backend.
func (r routeJSON) name() string {
	path, _ := r.Path.(string)
	if match, ok := r.Path.(map[string]any); ok {
		path, _ = match["value"].(string)
	}
	names := slices.Concat(r.SNIHosts, mapped(slices.Concat(r.Match, r.Matches), routeJSON.name))
	names = slices.DeleteFunc(append(names, path, r.URI.Exact, r.URI.Prefix, r.URI.Regex), func(name string) bool { return name == "" })
	switch {
	case len(names) == 0 && len(r.Route) > 0:
		return "to " + r.Route[0].Destination.Host
	case len(names) == 0 && len(r.BackendRefs) > 0:
		return "to " + r.BackendRefs[0].Name
	}
	return listText(distinct(names), namedRequests)
}

// routeChangeText describes one of a resource's changed fields if it is an added or removed route. Otherwise, it returns "".
func routeChangeText(f result.FieldChange, all []result.FieldChange) string {
	var route routeJSON
	list := routeField.FindStringSubmatch(f.Path)
	if list == nil || json.Unmarshal([]byte(cmp.Or(f.Before, f.After)), &route) != nil || route.name() == "" {
		return ""
	}
	// Edited items are compared by position, so the route might only have moved to an item whose match changed.
	if slices.ContainsFunc(all, func(other result.FieldChange) bool {
		rest, sameList := strings.CutPrefix(other.Path, list[1])
		return sameList && matchField.MatchString(rest)
	}) {
		return ""
	}
	if f.After == "" {
		return "route " + route.name() + " removed (" + f.Path + ")"
	}
	return "route " + route.name() + " added (" + f.Path + ")"
}
