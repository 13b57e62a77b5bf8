package gatewaytest

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// change has both revisions of a mesh, and of the site that one edit gets.
type change struct {
	dice
	base, head *mesh
	old, now   *site
}

// edit describes what was changed. The zero value means that the edit does not apply to the mesh.
type edit struct {
	text string
	// isAmbiguous is true if the effect depends on a fact that the repository lacks. Otherwise, INCOMPLETE is needless.
	isAmbiguous bool
}

// editKinds change the head, and can prepare the base.
var editKinds = []struct {
	apply      func(change) edit
	weight     int
	needsRoute bool
}{
	{change.addRoute, 6, false}, {change.addBrokenRoute, 4, false}, {change.breakRoute, 3, true}, {change.repairRoute, 3, true},
	{change.deleteRoute, 2, true}, {change.tuneRoute, 2, true}, {change.moveSite, 3, true}, {change.restrict, 3, true},
	{change.relax, 1, true}, {change.editGateway, 5, true}, {change.editService, 3, true}, {change.denyHost, 1, true},
	{change.commit, 4, true}, {change.commitStaleGateway, 1, true}, {change.createGateway, 1, true}, {change.editEgress, 4, false},
}

// draw returns two revisions that differ by one or two edits, and of which the repository lacks some part.
func draw(seed uint64) (base, head *mesh, edits []edit) {
	d := dice{rand.New(rand.NewPCG(seed, 1))}
	var weighted []int
	for i, kind := range editKinds {
		weighted = append(weighted, slices.Repeat([]int{i}, kind.weight)...)
	}
	for {
		kinds := []int{oneOf(d, weighted...), oneOf(d, weighted...)}[:oneOf(d, 1, 1, 1, 2)]
		for range 100 { // some pairs fit no mesh
			meshSeed := d.Uint64()
			base = drawMesh(dice{rand.New(rand.NewPCG(meshSeed, 2))})
			head = drawMesh(dice{rand.New(rand.NewPCG(meshSeed, 2))})
			if edits = applyEdits(d, base, head, kinds); edits != nil {
				return base, head, edits
			}
		}
	}
}

func applyEdits(d dice, base, head *mesh, kinds []int) (edits []edit) {
	for i, at := range d.Perm(len(base.sites))[:len(kinds)] {
		kind := editKinds[kinds[i]]
		if kind.needsRoute && !base.sites[at].isRouted {
			return nil
		}
		edits = append(edits, kind.apply(change{d, base, head, base.sites[at], head.sites[at]}))
		if edits[i].text == "" {
			return nil
		}
	}
	if visible := base.render(false); visible == head.render(false) || visible == base.render(true) {
		return nil
	}
	return edits
}

func (c change) showsGateway() bool { return c.base.showsGateway(c.old.gateway) }

// showsService reports whether the repository shows which Service leads to the site's Gateway.
func (c change) showsService() bool {
	return c.showsGateway() && (c.base.shows(servicePart) || c.old.gateway.pods.isInstalled)
}

// addFault breaks a route in a way that the repository shows.
func (c change) addFault(s *site) string {
	g, kind := s.gateway, oneOf(c.dice, s.gateway.restrictions()...)
	isNamed := c.showsGateway() || slices.ContainsFunc(c.base.sites, func(other *site) bool {
		return other.isRouted && other.gateway.name == g.name && other.name != s.name
	})
	faults := []string{
		"port", string(kind), when(g.isIstio(), "subset"), when(c.showsGateway(), "host"), when(isNamed, "gateway name"),
		when(isNamed && g.namespace != s.namespace, "gateway namespace"),
	}
	fault := oneOf(c.dice, slices.DeleteFunc(faults, func(name string) bool { return name == "" })...)
	switch last := len(g.name) - 1; fault {
	case "port":
		s.port = 9090
	case "subset":
		s.subset = "v2"
	case "host":
		s.domain = "example.org"
	case "gateway name":
		s.gatewayName = g.namespace + "/" + g.name[:last-1] + g.name[last:] + g.name[last-1:last]
	case "gateway namespace":
		s.gatewayName = g.name
	default:
		s.restrict(kind, peer{})
	}
	return fault
}

func (c change) addRoute() edit {
	if c.old.isRouted {
		return edit{}
	}
	c.now.isRouted = true
	c.now.gateway.accept(c.now)
	return edit{"add a route", c.hasMisleadingRoute()}
}

// hasMisleadingRoute reports whether the broken route suggests a gateway that does not exist.
func (c change) hasMisleadingRoute() bool {
	isRetired := func(p peer) bool { return p.namespace != "" }
	return c.base.broken != nil && slices.ContainsFunc(slices.Collect(maps.Values(c.base.broken.admits)), isRetired)
}

func (c change) addBrokenRoute() edit {
	if c.addRoute().text == "" {
		return edit{}
	}
	return edit{text: "add a route with a wrong " + c.addFault(c.now)}
}

func (c change) breakRoute() edit { return edit{text: "break the " + c.addFault(c.now)} }

func (c change) repairRoute() edit {
	return edit{"repair the " + c.addFault(c.old), c.hasMisleadingRoute()}
}

func (c change) deleteRoute() edit {
	c.now.isRouted = false
	return edit{text: "delete a route"}
}

func (c change) tuneRoute() edit {
	c.now.hasTimeout = strings.HasPrefix(c.now.protocol, "HTTP")
	c.now.subset = when(c.now.gateway.isIstio() && c.old.subset == "", "v1")
	return edit{text: "edit a timeout or subset"}
}

func (c change) moveSite() edit {
	source, target := c.now.gateway, oneOf(c.dice, c.head.gateways...)
	if target == source || len(target.servers) == 0 || slices.Contains(appNamespaces, target.namespace) {
		return edit{}
	}
	c.now.gateway = target
	if c.showsGateway() {
		source.remove(c.now.server())
	}
	showsTarget := c.base.showsGateway(target)
	if showsTarget {
		target.accept(c.now)
	}
	isKnown := showsTarget && c.showsGateway() && (c.base.shows(servicePart) || slices.Equal(source.selector, target.selector))
	return edit{"move a site to another Gateway", !isKnown || len(c.old.admits) > 0}
}

// rightOrWrong returns the identity of some pods, or the same identity in another namespace.
func (c change) rightOrWrong(p *pods) (admitted peer, word string) {
	admitted = p.peer
	if c.chance(50) {
		return admitted, "right"
	}
	for admitted.namespace == p.namespace {
		admitted.namespace = oneOf(c.dice, platformNamespaces...)
	}
	return admitted, "wrong"
}

func (c change) restrict() edit {
	kind := oneOf(c.dice, c.now.gateway.restrictions()...)
	admitted, word := c.rightOrWrong(c.now.gateway.pods)
	c.now.restrict(kind, admitted)
	isKnown := c.now.gateway.pods.isGenerated || c.showsService() && strings.HasSuffix(string(kind), "exportTo")
	return edit{"limit the " + string(kind) + " to the " + word + " gateway", !isKnown}
}

func (c change) relax() edit {
	if len(c.old.admits) == 0 {
		return edit{}
	}
	kind := oneOf(c.dice, slices.Sorted(maps.Keys(c.old.admits))...)
	if c.old.admitsMonitoring || c.chance(50) {
		delete(c.now.admits, kind)
	} else {
		c.now.admitsMonitoring = true
	}
	return edit{text: "widen the " + string(kind)}
}

func (c change) editGateway() edit {
	g := c.now.gateway
	own, isServed := g.serverFor(c.now)
	what := oneOf(c.dice, "add a server", "delete a server", "change a port", "change a port", when(g.isIstio(), "change the selector"))
	if !c.showsGateway() || !isServed || what == "" {
		return edit{}
	}
	switch what {
	case "add a server":
		g.servers = append(g.servers, server{oneOf(c.dice, "HTTP", "HTTPS"), "next-" + c.now.name + ".example.net"})
	case "delete a server":
		g.remove(own)
	case "change a port":
		g.ports[own.protocol] = cmp.Or(map[int]int{80: 8080, 8080: 80, 443: 8443, 8443: 443}[g.ports[own.protocol]], 5433)
	default:
		g.selector = []string{oneOf(c.dice, g.pods.labels[0], g.pods.labels[1], "istio: gateway-two", "istio: gateway-two")}
	}
	return edit{what + " of a Gateway", strings.HasPrefix(what, "change") && !c.showsService()}
}

func (c change) editService() edit {
	p := c.now.gateway.pods
	if p.isGenerated {
		return edit{}
	}
	s, port := oneOf(c.dice, p.services...), standardPorts[c.now.protocol]
	hasPort := s.targets[port] != 0 && len(s.targets) > 2
	what := oneOf(c.dice, "add a port to", "delete", when(hasPort, "delete a port of"), when(hasPort, "change a target port of"))
	if what == "" || len(s.targets) == 0 || !c.base.shows(s.part()) && !p.isInstalled {
		return edit{}
	}
	switch what {
	case "add a port to":
		s.targets[15021] = 15021
	case "delete":
		clear(s.targets)
	case "delete a port of":
		delete(s.targets, port)
	default:
		s.targets[port] += 1000
	}
	isKnown := c.showsService() && c.base.shows(gatewayPart)
	return edit{what + " a gateway Service", what != "add a port to" && !isKnown}
}

func (c change) denyHost() edit {
	p := c.now.gateway.pods
	if !c.base.shows(platformPart) || len(p.deniedHosts) == 0 || c.now.protocol != "HTTP" {
		return edit{}
	}
	host := oneOf(c.dice, c.now.server().host, "older.example.com")
	p.deniedHosts = append(p.deniedHosts, host)
	return edit{"deny " + host + " at the gateway", !c.showsService() || !c.base.shows(gatewayPart)}
}

func (c change) commit() edit {
	before, p := c.head.render(false), c.now.gateway.pods
	added := oneOf(c.dice, []part{podsPart}, []part{servicePart}, allParts[:2], []part{part(c.old.gateway.name)}, allParts)
	var names []string
	for _, name := range added {
		c.head.committed[string(name)] = true
		names = append(names, string(name))
	}
	if c.head.render(false) == before {
		return edit{}
	}
	namesAccount := slices.ContainsFunc(c.base.sites, func(s *site) bool {
		return s.isRouted && s.namesPods() && s.admits[authorization] == p.peer
	})
	if namesAccount && slices.Equal(added, allParts[:1]) && c.showsGateway() {
		p.account = "renamed"
		return edit{text: "commit the pods with another account than a policy names"}
	}
	return edit{"commit the existing " + strings.Join(names, " and "), c.base.broken != nil}
}

func (c change) commitStaleGateway() edit {
	g := c.now.gateway
	if c.showsGateway() || len(g.servers) < 2 || !slices.Contains(g.servers, c.now.server()) {
		return edit{}
	}
	g.remove(c.now.server())
	c.head.committed[g.name] = true
	return edit{text: "commit a Gateway without a routed host"}
}

// createGateway adds the Gateway that an idle route names. Its exact host takes precedence over a wildcard.
func (c change) createGateway() edit {
	g := c.now.gateway
	own, _ := c.old.gateway.serverFor(c.old)
	if !c.showsGateway() || !g.isIstio() || own != (server{"HTTPS", "*.example.com"}) || len(c.base.sites) != 4 {
		return edit{}
	}
	preview := &gateway{namespace: "blog", name: "preview", pods: g.pods, selector: g.selector, ports: maps.Clone(g.ports)}
	canary := &site{
		namespace: "blog", name: "canary", protocol: "HTTPS", gateway: preview, isRouted: true, port: 8080, domain: "example.com",
		sharesHostOf: oneOf(c.dice, "", c.old.name),
	}
	preview.accept(canary)
	c.base.sites = append(c.base.sites, canary)
	c.head.sites = append(c.head.sites, canary)
	c.head.gateways = append(c.head.gateways, preview)
	return edit{text: "create a Gateway for " + canary.server().host}
}

func (c change) editEgress() edit {
	old, now := c.base.egress, c.head.egress
	if old == nil {
		return edit{}
	}
	kind := oneOf(c.dice, entryExport, routeExport)
	text := "the " + string(kind) + " of the egress route"
	if !old.isRouted {
		now.isRouted = true
		if c.chance(50) {
			return edit{"add the egress route", true}
		}
		now.admits[kind] = peer{}
		return edit{text: "add a wrong " + text}
	}
	switch c.IntN(4) {
	case 0:
		now.admits[kind] = peer{}
		return edit{text: "break " + text}
	case 1:
		old.admits[kind] = peer{}
		return edit{text: "repair " + text}
	case 2:
		delete(now.admits, kind)
		return edit{text: "remove " + text}
	}
	admitted, word := c.rightOrWrong(now.gateway.pods)
	now.admits[kind] = admitted
	return edit{text: "limit " + text + " to the " + word + " gateway"}
}
