package result

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// Find returns the proxy with the namespace and name; nil if there is none.
// The name of a proxy in a remote cluster must end in @CLUSTER.
func (a *Audit) Find(namespace, name string) *Proxy {
	name, cluster, _ := strings.Cut(name, "@")
	i := sort.Search(len(a.Proxies), func(i int) bool { // slices.BinarySearchFunc would copy each Proxy
		p := &a.Proxies[i]
		if p.Namespace != namespace {
			return p.Namespace > namespace
		}
		return p.Name >= name
	})
	for ; i < len(a.Proxies) && a.Proxies[i].Name == name && a.Proxies[i].Namespace == namespace; i++ {
		if p := &a.Proxies[i]; a.Mesh.RemoteName(p.Cluster) == a.Mesh.RemoteName(cluster) {
			return p
		}
	}
	return nil
}

// GroupByID returns the group with the id; nil if there is none.
func (a *Audit) GroupByID(id string) *Group {
	if i := usualPosition(id); i < len(a.Groups) && a.Groups[i].ID == id {
		return &a.Groups[i]
	}
	for i := range a.Groups {
		if a.Groups[i].ID == id {
			return &a.Groups[i]
		}
	}
	return nil
}

// ScopeByID returns the scope with the id; nil if there is none.
func (a *Audit) ScopeByID(id string) *Scope {
	if i := usualPosition(id); i < len(a.Scopes) && a.Scopes[i].ID == id {
		return &a.Scopes[i]
	}
	for i := range a.Scopes {
		if a.Scopes[i].ID == id {
			return &a.Scopes[i]
		}
	}
	return nil
}

// usualPosition returns the index of an ID such as "s12" in a report that has not been filtered. It is never negative.
func usualPosition(id string) int {
	number, _ := strconv.Atoi(strings.TrimLeft(id, "gs"))
	return max(number, 1) - 1
}

// Check returns an error if a saved audit does not hold together: no control
// plane (of which each mesh has one, assumed if need be), a proxy without its
// group, a group without its scope, a reason that is not in the list, a resource
// that is null.
func (a *Audit) Check() error {
	if len(a.Mesh.ControlPlanes) == 0 {
		return errors.New("the saved report lists no istiod revision in mesh.controlPlanes; generate the report again")
	}
	scopes, groups := map[string]bool{}, map[string]bool{}
	for i := range a.Scopes {
		scopes[a.Scopes[i].ID] = true
		if err := a.checkResources("scope "+a.Scopes[i].ID, &a.Scopes[i].Resources); err != nil {
			return err
		}
	}
	for i := range a.Groups {
		g := &a.Groups[i]
		groups[g.ID] = true
		if !scopes[g.Scope] {
			return fmt.Errorf("the saved report is corrupt (proxy group %q refers to a missing scope, %q). Generate the report again", g.ID, g.Scope)
		}
		if err := a.checkResources("group "+g.ID, &g.Resources); err != nil {
			return err
		}
	}
	for i := range a.Proxies {
		if p := &a.Proxies[i]; !groups[p.Group] {
			return fmt.Errorf("the saved report is corrupt (proxy %s/%s refers to a missing proxy group, %q). Generate the report "+
				"again", p.Namespace, p.Name, p.Group)
		}
	}
	return nil
}

func (a *Audit) checkResources(of string, lists *Resources) error {
	for _, t := range Types {
		for i, r := range *lists.Of(t) {
			if r == nil {
				return fmt.Errorf("the saved report is corrupt (in %s, entry %s[%d] is null). Generate the report again", of, t, i)
			}
			for _, id := range r.Because {
				if int(id) >= len(a.Reasons) {
					return fmt.Errorf("the saved report is corrupt (in %s, %s resource %q refers to reason %d, but the report lists only %d reasons). "+
						"Generate the report again",
						of, t, r.Name, id, len(a.Reasons))
				}
			}
		}
	}
	return nil
}

// Resolve returns all that one proxy of the group gets: the scope's resources
// and the group's own, less those it is without, each with the bytes that it
// has here. The lists are new; resources that are not resized are shared.
func (a *Audit) Resolve(g *Group) Resources {
	var out Resources
	s := a.ScopeByID(g.Scope)
	for _, t := range Types {
		without := map[string]bool{}
		for _, name := range *g.Without.Of(t) {
			without[name] = true
		}
		resized := map[string]int64{}
		for _, r := range *g.Resized.Of(t) {
			resized[r.Name] = r.Bytes
		}
		list := out.Of(t)
		if s != nil {
			for _, r := range *s.Resources.Of(t) {
				if without[r.Name] {
					continue
				}
				if bytes, ok := resized[r.Name]; ok {
					copied := *r
					copied.Bytes = bytes
					r = &copied
				}
				*list = append(*list, r)
			}
		}
		*list = append(*list, *g.Resources.Of(t)...)
		slices.SortStableFunc(*list, func(x, y *Resource) int { return strings.Compare(x.Name, y.Name) })
	}
	return out
}

// LeftOut reports whether a diagnostic tells of input that is not in the answer.
func LeftOut(diagnostics []Diagnostic) bool {
	return slices.ContainsFunc(diagnostics, func(d Diagnostic) bool { return d.Blocking() })
}
