package render

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

const (
	// maxAlternatives limits the groups that are built outside cluster directories. The smallest are dropped.
	maxAlternatives = 64
	// maxMinorPaths keeps the command for an unlikely environment readable.
	maxMinorPaths = 6
)

var commonEnvironments = []string{"dev", "development", "qa", "uat", "stage", "staging", "prod", "production"}

// group is a set of parts that can be deployed together.
type group struct {
	name    string
	parts   []*part // the first is the one that the group was built around
	weights map[source.ID]int
	weight  int
	// ownWeight excludes the parts that the group shares with other environments.
	ownWeight int
	cluster   source.Path // zero unless the group is a cluster directory
	// isMinor marks a variant of a single component, an example or a leftover, as opposed to a real environment.
	isMinor bool
}

func newGroup(first *part) *group {
	g := &group{weights: map[source.ID]int{}}
	g.add(first)
	return g
}

func (g *group) add(p *part) {
	g.parts = append(g.parts, p)
	for id, weight := range p.weights {
		g.weight += max(weight-g.weights[id], 0)
		g.weights[id] = max(weight, g.weights[id])
	}
}

func (g *group) has(p *part) bool { return slices.Contains(g.parts, p) }

func (g *group) hasSameParts(other *group) bool {
	return len(g.parts) == len(other.parts) && !slices.ContainsFunc(g.parts, func(p *part) bool { return !other.has(p) })
}

// accepts reports whether a part adds something to the group without a conflict.
func (g *group) accepts(p *part) bool { return !g.covers(p) && !slices.ContainsFunc(p.rivals, g.has) }

// covers reports whether the group has all of a part's resources, in any version.
func (g *group) covers(p *part) bool {
	for id, weight := range p.weights {
		if weight > g.weights[id] {
			return false
		}
	}
	return true
}

// represents reports whether the group has the part, and is more than a variant of a small component around it.
func (g *group) represents(p *part) bool {
	if !g.cluster.IsZero() {
		return g.has(p) || g.cluster.Contains(p.path) || g.weight >= p.weight
	}
	return g.has(p) && (g.parts[0] == p || !g.parts[0].isSample() && (isConventional(g.name) || 4*g.ownWeight >= g.weight))
}

// lacksFoundationOf reports whether a part has the control plane or the Gateways, and the group does not.
func (g *group) lacksFoundationOf(p *part) bool {
	return slices.ContainsFunc([]int{weightControlPlane, weightGateway}, func(weight int) bool {
		return p.hasWeight(weight) && !slices.ContainsFunc(g.parts, func(member *part) bool { return member.hasWeight(weight) })
	})
}

// passedOver reports whether a member selects other paths from the part's directory, as a cluster does from a catalog of applications.
func (g *group) passedOver(p *part) bool {
	for _, member := range g.parts {
		if member.kind == helmfileEntry && p.kind != helmfileEntry { // hooks and people install what is beside its values
			continue
		}
		branch := p.path // the largest directory that contains the part, but not the member
		for !branch.Dir().Contains(member.path) && branch != branch.Dir() {
			branch = branch.Dir()
		}
		if branch.Contains(member.path) || member.path.Contains(branch) && member.kind != fileEntry && len(member.controllers) == 0 {
			continue
		}
		for key := range member.claims {
			if branch.Contains(branch.At(key)) {
				return true
			}
		}
	}
	return false
}

// clusterDirectory returns the enclosing clusters/NAME directory, or zero.
func clusterDirectory(at source.Path) source.Path {
	for ; at != at.Root() && at.Root().Contains(at); at = at.Dir() {
		if at.Dir().Base() == "clusters" && !IsManifestName(at.Base()) {
			return at
		}
	}
	return source.Path{}
}

// choices returns the real environments. If there is only one, a few variants follow it.
func (inv *inventory) choices() (out []Choice) {
	groups := inv.groups()
	for i, g := range groups {
		if g.isMinor && i > 1 && !groups[1].isMinor {
			break
		}
		choice := inv.describe(g, false)
		isListed := slices.ContainsFunc(out, func(c Choice) bool { return slices.Equal(c.Arguments(), choice.Arguments()) })
		if !isListed && (!g.isMinor || choice.paths() <= maxMinorPaths) {
			out = append(out, choice)
		}
	}
	return out
}

// groups divides the parts into environments, ranked by how much of a mesh they contain. Minor groups come last.
func (inv *inventory) groups() []*group {
	inv.addFiles()
	ranked := slices.DeleteFunc(slices.Clone(inv.parts), func(p *part) bool { return p.weight == 0 && !p.named })
	slices.SortStableFunc(ranked, func(a, b *part) int {
		return cmp.Or(falseFirst(a.isSample(), b.isSample()), b.weight-a.weight, strings.Count(b.key, "/")-strings.Count(a.key, "/"))
	})
	groups := clusterGroups(ranked)
	limit := len(groups) + maxAlternatives
	for _, p := range ranked {
		isKnown := slices.ContainsFunc(groups, func(g *group) bool {
			return g.has(p) || !g.cluster.IsZero() && g.cluster.Contains(p.path) || g.covers(p) && !slices.ContainsFunc(p.rivals, g.has)
		})
		if !isKnown && len(p.rivals) > 0 && len(groups) < limit {
			groups = append(groups, groupAround(p, ranked))
		}
	}
	if len(ranked) > 0 && !slices.ContainsFunc(groups, func(g *group) bool { return g.represents(ranked[0]) }) {
		groups = append(groups, groupAround(ranked[0], ranked))
	}
	markMinor(groups)
	slices.SortStableFunc(groups, func(a, b *group) int {
		return cmp.Or(falseFirst(a.isMinor, b.isMinor), falseFirst(a.parts[0].isSample(), b.parts[0].isSample()), b.weight-a.weight,
			falseFirst(!strings.Contains(a.name, "prod"), !strings.Contains(b.name, "prod")))
	})
	return groups
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// clusterGroups returns a group for each clusters/NAME directory from which Flux or Argo CD deploys.
func clusterGroups(ranked []*part) (groups []*group) {
	for _, first := range ranked {
		dir := clusterDirectory(first.path)
		if dir.IsZero() || len(first.controllers) == 0 || first.isSample() ||
			slices.ContainsFunc(groups, func(g *group) bool { return g.cluster == dir }) {
			continue
		}
		members := slices.DeleteFunc(slices.Clone(ranked), func(p *part) bool { return !dir.Contains(p.path) })
		if i := slices.IndexFunc(members, func(p *part) bool { return p.path == dir }); i >= 0 { // Flux builds only this kustomization
			members = members[i : i+1]
		}
		g := newGroup(members[0])
		g.name, g.cluster = dir.Base(), dir
		for _, p := range members[1:] {
			g.add(p)
		}
		g.ownWeight = g.weight
		if !slices.ContainsFunc(members, func(p *part) bool { return slices.ContainsFunc(p.rivals, g.has) }) {
			groups = append(groups, g)
		}
	}
	if len(groups) == 1 && !slices.ContainsFunc(groups[0].parts, func(p *part) bool { return len(p.rivals) > 0 || p.selfManaged }) {
		return nil // nothing shows that the directory is a whole cluster
	}
	for _, g := range groups {
		for _, p := range ranked {
			if clusterDirectory(p.path).IsZero() && len(p.rivals) == 0 && !p.isSample() && g.lacksFoundationOf(p) && !g.passedOver(p) {
				g.add(p)
			}
		}
	}
	return groups
}

// groupAround returns the environment of a part: the parts with the same name, and those that all environments share.
func groupAround(first *part, ranked []*part) *group {
	g := newGroup(first)
	own, foreign := namesOf(first)
	g.name = environmentName(first)
	if first.kind == fileEntry && len(first.controllers) == 0 && isConventional(g.name) { // one file is only a part of its environment
		own = append(own, strings.Join(splitWords(g.name), " "))
	}
	if slices.ContainsFunc(commonEnvironments, func(name string) bool { return slices.Contains(own, name) }) {
		foreign = append(foreign, commonEnvironments...)
	}
	extend := func(belongs func(*part) bool) {
		for _, p := range ranked {
			isForeign := func(name string) bool { return p.hasName(name) && !first.hasName(name) }
			if p.named && !g.has(p) || (first.isSample() || !p.isSample()) && g.accepts(p) &&
				!slices.ContainsFunc(foreign, isForeign) && belongs(p) {
				g.add(p)
				_, others := namesOf(p)
				foreign = append(foreign, slices.DeleteFunc(others, func(name string) bool { return p.hasName(name) })...)
			}
		}
	}
	extend(func(p *part) bool { return p.hasName(own...) && !g.passedOver(p) })
	g.ownWeight = g.weight
	// Flux deploys only what a cluster's Kustomizations refer to. Istio itself is often installed by hand.
	isFluxCluster := first.hasFluxKustomization() && (len(first.rivals) > 0 || first.selfManaged)
	extend(func(p *part) bool {
		isShared := !g.passedOver(p) && (!isFluxCluster || p.hasFluxKustomization())
		return !p.isSample() && (isShared || g.lacksFoundationOf(p))
	})
	return g
}

func (p *part) hasFluxKustomization() bool {
	return slices.ContainsFunc(p.controllers, func(d source.Document) bool { return d.Kind == "Kustomization" })
}

// separateOverlays makes rivals of the overlays for different environments, even if they leave their shared base unchanged.
func (inv *inventory) separateOverlays() {
	overlays := slices.DeleteFunc(slices.Clone(inv.parts), func(p *part) bool { return p.kind != kustomizationEntry || p.isSample() })
	for i, a := range overlays {
		for _, b := range overlays[:i] {
			isLayered := a.claims.include(b.entry) || b.claims.include(a.entry) // see surveyIncludedOverlays
			if !slices.Contains(a.rivals, b) && (isLayered || areAlternatives(a, b)) {
				a.rivals = append(a.rivals, b)
				b.rivals = append(b.rivals, a)
			}
		}
	}
}

func areAlternatives(a, b *part) bool {
	differ := slices.ContainsFunc(commonEnvironments, func(name string) bool { return a.hasName(name) != b.hasName(name) })
	areAlike := a.path.Dir() == b.path.Dir() || a.hasName(commonEnvironments...) && b.hasName(commonEnvironments...)
	if !differ || !areAlike {
		return false
	}
	for id, weight := range a.weights {
		if weight > 0 && id.Kind != "Namespace" && b.defines(id) {
			return true
		}
	}
	return false
}

// namesOf returns the words that distinguish a part's path from those of its rivals, such as "prod" and "staging".
func namesOf(p *part) (own, foreign []string) {
	for _, rival := range p.rivals {
		if rival.isSample() && !p.isSample() {
			continue
		}
		ours, theirs := distinguish(strings.Fields(p.words), strings.Fields(rival.words))
		own, foreign = append(own, strings.Join(ours, " ")), append(foreign, strings.Join(theirs, " "))
	}
	return own, foreign
}

// distinguish removes the common prefix and suffix.
func distinguish(a, b []string) (ours, theirs []string) {
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return a, b
}

// environmentName returns the path element that distinguishes a part from its most similar rival. It is empty without rivals.
func environmentName(p *part) string {
	elements := func(of *part) []string { return strings.Split(of.path.From(of.path.Root()), "/") }
	var best []string
	shortest := 0
	for _, rival := range p.rivals {
		ours, theirs := distinguish(elements(p), elements(rival))
		if len(ours) > 0 && (p.isSample() || !rival.isSample()) && (best == nil || len(ours)+len(theirs) < shortest) {
			best, shortest = ours, len(ours)+len(theirs)
		}
	}
	if best == nil {
		return ""
	}
	name := best[max(slices.IndexFunc(best, isConventional), 0)]
	if IsManifestName(name) {
		name = strings.TrimSuffix(name, path.Ext(name))
	}
	return name
}

func isConventional(name string) bool {
	return slices.ContainsFunc(splitWords(name), func(word string) bool { return slices.Contains(commonEnvironments, word) })
}

// markMinor compares each group with the one that has the most resources of its own.
func markMinor(groups []*group) {
	if len(groups) == 0 {
		return
	}
	main := slices.MaxFunc(groups, func(a, b *group) int {
		return cmp.Or(falseFirst(b.parts[0].isSample(), a.parts[0].isSample()), a.ownWeight-b.ownWeight)
	})
	for _, g := range groups {
		isAlternative := isConventional(main.name) || g.parts[0].kind == kustomizationEntry && areAlternatives(g.parts[0], main.parts[0])
		isPeer := isConventional(g.name) && isAlternative || 2*g.ownWeight >= main.ownWeight
		g.isMinor = g != main && g.cluster.IsZero() && (!isPeer || g.parts[0].isSample() && !main.parts[0].isSample())
	}
}
