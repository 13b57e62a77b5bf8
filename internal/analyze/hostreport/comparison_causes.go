package hostreport

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

// groupExclusive explains the hosts that only one proxy receives, as the report of each host does.
func (c *comparison) groupExclusive(hosts []string, has, lacks *side) (groups []result.ExclusiveHosts) {
	if len(hosts) == 0 {
		return nil
	}
	explainerOf := c.explainersFor(lacks.proxy, hosts)
	positions := map[result.Cause]int{}
	for _, host := range hosts {
		x := explainerOf(host)
		why := x.whyLacking(lacks.proxy, &hostxds.Config{})
		common := x.commonCause(why.Cause)
		if _, isKnown := positions[common]; !isKnown {
			positions[common] = len(groups)
			groups = append(groups, result.ExclusiveHosts{Because: common})
		}
		group := &groups[positions[common]]
		entry := result.ExclusiveHost{Host: host, Bytes: has.byHost[host].bytes(), Because: why.Cause, Also: why.also}
		group.Hosts = append(group.Hosts, entry)
		group.Bytes += entry.Bytes
	}
	for _, group := range groups {
		slices.SortStableFunc(group.Hosts, func(x, y result.ExclusiveHost) int { return cmp.Compare(y.Bytes, x.Bytes) })
	}
	slices.SortStableFunc(groups, func(x, y result.ExclusiveHosts) int { return cmp.Compare(y.Bytes, x.Bytes) })
	return groups
}

// explainersFor finds a proxy's exclusions for many hosts together, because that costs as much as for one.
func (r *Reporter) explainersFor(p *mesh.Proxy, hosts []string) func(host string) *explainer {
	if p.Kind != mesh.SidecarProxy {
		subjects := slices.Clone(hosts)
		for _, host := range hosts {
			for _, svc := range p.View.ServicesByHost(host) {
				for _, port := range svc.Ports {
					subjects = append(subjects, envoy.OutboundCluster(port.Number, "", host))
				}
			}
		}
		r.causes.Ask(p, subjects)
		return func(host string) *explainer { return r.newExplainer(p.View, host) }
	}
	recorder := scope.NewExplainRecorder(nil)
	scoper := scope.NewScoper(p.View, recorder)
	bySubject := map[string][]scope.Exclusion{}
	var wildcards []scope.Exclusion
	for _, e := range recorder.During(func() { scoper.For(p) }) {
		if strings.HasPrefix(e.Subject, "*") {
			wildcards = append(wildcards, e)
		} else {
			bySubject[e.Subject] = append(bySubject[e.Subject], e)
		}
	}
	return func(host string) *explainer {
		x := r.newExplainer(p.View, host)
		x.recorder, x.scoper = recorder, scoper
		exclusions := bySubject[host]
		for _, e := range wildcards {
			if cause.Covers(e.Subject, host) {
				exclusions = append(exclusions, e)
			}
		}
		x.exclusions[x.importerOf(p)] = exclusions
		return x
	}
}

// commonCause removes the parts of a cause that differ between the hosts of one group.
func (x *explainer) commonCause(because result.Cause) result.Cause {
	because.Field, because.Summary = "", ""
	switch {
	case because.Object.Kind == "Sidecar":
		return result.Cause{Object: because.Object, Text: "the Sidecar does not import the service"}
	case slices.ContainsFunc(x.defined, func(d definition) bool { return d.object == because.Object }):
		because.Object = result.Ref{}
	}
	return because
}

// whyHostDiffers returns nothing if both proxies receive the same configuration for a host.
func (c *comparison) whyHostDiffers(host string) (causes []result.Cause) {
	a, b := c.sides[0].byHost[host], c.sides[1].byHost[host]
	var differing []pieceKey
	hasOtherDomains := false
	for _, key := range keysOf(a, b) {
		if a[key].equals(b[key]) {
			continue
		}
		isVirtualHost := key.Type == "rds" && key.isPart && a[key] != nil && b[key] != nil
		if isVirtualHost && !slices.Equal(a[key].part.Domains, b[key].part.Domains) {
			hasOtherDomains = true
			if proto.Equal(withoutDomains(a[key].message(key)), withoutDomains(b[key].message(key))) {
				continue
			}
		}
		differing = append(differing, key)
	}
	if len(differing) > 0 {
		causes = slices.Concat(c.onlyInOne(c.sides[0].services(host), c.sides[1].services(host)),
			c.omittedPorts(host, differing), c.whyPiecesDiffer(host, differing))
	}
	if len(differing) > 0 && len(causes) == 0 {
		causes = c.otherCauses(host, differing)
	}
	if hasOtherDomains {
		causes = append(causes, c.whyDomainsDiffer(host))
	}
	return causes
}

// withoutDomains copies a virtual host, which can be nil.
func withoutDomains(virtualHost proto.Message) proto.Message {
	if virtualHost == nil {
		return nil
	}
	copied := proto.Clone(virtualHost).ProtoReflect()
	copied.Clear(copied.Descriptor().Fields().ByName("domains"))
	return copied.Interface()
}

// services returns the Service or ServiceEntry that the proxy uses for a host, if several define it.
func (s *side) services(host string) []result.Ref {
	used := s.scope.Service(host)
	if used == nil || len(s.proxy.View.ServicesByHost(host)) < 2 {
		return nil
	}
	return []result.Ref{used.Ref}
}

// whyPiecesDiffer names the resources that only one of the proxies has in some differing pieces.
func (c *comparison) whyPiecesDiffer(host string, keys []pieceKey) (causes []result.Cause) {
	a, b := c.sides[0].byHost[host], c.sides[1].byHost[host]
	var own, enclosing [2][]result.Ref
	for _, key := range keys {
		if hasOtherRoutes(a[key], b[key]) {
			causes = lists.AppendNew(causes, result.Cause{Object: a[key].origin(), Text: "gives the proxies different routes"})
		}
		for i, list := range []pieces{a, b} {
			own[i] = append(own[i], c.sourcesOf(list[key])...)
			if key.isPart && a[key] != nil && b[key] != nil {
				enclosing[i] = append(enclosing[i], c.enclosingPolicies(host, list[key])...)
			}
		}
	}
	for key, p := range a {
		if host != sharedHost && p.equals(b[key]) { // what both have for one port does not explain a missing port
			own[0] = append(own[0], c.sourcesOf(p)...)
			own[1] = append(own[1], c.sourcesOf(p)...)
		}
	}
	causes = append(causes, c.onlyInOne(own[0], own[1])...)
	if len(causes) > 0 { // a patch of the enclosing resource might be for another host
		return causes
	}
	return c.onlyInOne(enclosing[0], enclosing[1])
}

// sourcesOf returns the resources that define or patch a piece, which can be nil.
func (c *comparison) sourcesOf(p *piece) []result.Ref {
	if p == nil || p.part != nil {
		return origins(p)
	}
	return append(origins(p), c.policiesOf(p.resource)...)
}

// enclosingPolicies omits the policies of a waypoint's listener for one host, because each can be for another service.
func (c *comparison) enclosingPolicies(host string, p *piece) []result.Ref {
	policies := c.policiesOf(p.resource)
	if host == sharedHost || c.sides[0].Kind != result.Waypoint {
		return policies
	}
	return slices.DeleteFunc(policies, func(policy result.Ref) bool { return policy.Kind != "EnvoyFilter" })
}

// hasOtherRoutes reports whether one resource gives two proxies different matches or destinations, as sourceLabels do.
func hasOtherRoutes(a, b *piece) bool {
	if a == nil || b == nil || a.part == nil || a.part.By.IsZero() || a.part.By != b.part.By {
		return false
	}
	return !slices.Equal(a.part.To, b.part.To) || !slices.Equal(a.part.Matches, b.part.Matches)
}

// origins returns a list with at most one element. The piece can be nil.
func origins(p *piece) []result.Ref {
	if p == nil || p.origin().IsZero() {
		return nil
	}
	return []result.Ref{p.origin()}
}

// onlyInOne returns a cause for each resource that only one proxy's list has.
func (c *comparison) onlyInOne(first, second []result.Ref) (causes []result.Cause) {
	applied := [2][]result.Ref{first, second}
	for i, s := range c.sides {
		for _, object := range applied[i] {
			if !slices.Contains(applied[1-i], object) {
				causes = lists.AppendNew(causes, result.Cause{Object: object, Text: "applies only to " + s.Label})
			}
		}
	}
	return causes
}

// omittedPorts names each Sidecar that imports only some ports of a host.
func (c *comparison) omittedPorts(host string, differing []pieceKey) (causes []result.Cause) {
	for _, s := range c.sides {
		imported := s.scope.Service(host)
		if s.Sidecar.IsZero() || imported == nil {
			continue
		}
		isOmitted := func(key pieceKey) bool {
			port := envoy.ParseClusterName(key.Name).Port
			isImported := slices.ContainsFunc(imported.Ports, func(p mesh.Port) bool { return p.Number == port })
			return key.Type == "cds" && s.byHost[host][key] == nil && !isImported
		}
		if slices.ContainsFunc(differing, isOmitted) {
			causes = append(causes, result.Cause{Object: s.Sidecar, Field: "spec.egress", Text: "imports only some ports for " + s.Label})
		}
	}
	return causes
}

// Values of result.Cause.Word for virtual hosts that differ only in their domains.
const (
	shortNameWord = "short-name"
	domainsWord   = "domains"
)

// isAboutNames reports a cause that almost any two namespaces have, so it is listed last.
func isAboutNames(c result.Cause) bool { return c.Word == shortNameWord || c.Word == domainsWord }

func (c *comparison) whyDomainsDiffer(host string) result.Cause {
	isLocal := func(s *side) bool { return strings.HasSuffix(host, "."+s.Namespace+".svc."+s.proxy.View.Domain) }
	if isLocal(c.sides[0]) != isLocal(c.sides[1]) {
		return result.Cause{Word: shortNameWord, Text: "only clients in a Service's own namespace can use its short name"}
	}
	return result.Cause{Word: domainsWord, Text: "the proxies' routes accept different names for the host"}
}

// otherCauses explains differing pieces whose own sources are the same.
func (c *comparison) otherCauses(host string, keys []pieceKey) []result.Cause {
	a, b := c.sides[0], c.sides[1]
	hasListener := slices.ContainsFunc(keys, func(key pieceKey) bool { return key.Type == "lds" })
	if hasListener && a.Inbound != nil && b.Inbound != nil {
		if causes := c.onlyInOne(a.outboundPolicies(), b.outboundPolicies()); len(causes) > 0 {
			return causes
		}
	}
	because := c.differingAttributes()
	if fields := c.differingFields(host, keys); len(fields) > 0 && a.Kind == b.Kind {
		because.Text = "the configuration differs in " + textui.Examples(fields, namedFields) + ". " + textui.Sentence(because.Text)
		because.Text = strings.TrimSuffix(because.Text, ".")
	}
	return []result.Cause{because}
}

const namedFields = 4

// listPosition matches the indexes and keys in a field's path, which differ between hosts.
var listPosition = regexp.MustCompile(`\[("(\\.|[^"])*"|[^\]]*)\]`)

// differingFields returns the sorted Envoy fields in which the pieces that both proxies have differ.
func (c *comparison) differingFields(host string, keys []pieceKey) []string {
	a, b := c.sides[0].byHost[host], c.sides[1].byHost[host]
	paths := sets.New[string]()
	for _, key := range keys {
		if a[key] == nil || b[key] == nil {
			continue
		}
		fields, err := c.fields.Compare(a[key].message(key), b[key].message(key))
		c.err = cmp.Or(c.err, err)
		for _, field := range fields {
			paths.Insert(listPosition.ReplaceAllString(field.Path, ""))
		}
	}
	return sets.List(paths)
}

// outboundPolicies returns the policies that also configure a sidecar's outbound listeners. Only its inbound listeners name them.
func (s *side) outboundPolicies() []result.Ref {
	return slices.DeleteFunc(slices.Clone(s.Inbound.Policies), func(policy result.Ref) bool {
		return !slices.Contains([]string{"Telemetry", "WasmPlugin", trafficextension.Kind}, policy.Kind)
	})
}

// differingAttributes lists what else can cause a difference: outbound configuration depends only on the scope's key.
func (c *comparison) differingAttributes() result.Cause {
	a, b := c.sides[0].scope.Key, c.sides[1].scope.Key
	if a.Kind != b.Kind {
		return result.Cause{Word: "kind", Text: "istiod configures sidecars, gateways and waypoints differently"}
	}
	differsInDNS := c.sides[0].proxy.Metadata.DNSCapture != c.sides[1].proxy.Metadata.DNSCapture
	var names []string
	for _, attribute := range []struct {
		name    string
		differs bool
	}{
		{"revision", a.Revision != b.Revision}, {"version", a.Version != b.Version},
		{"cluster", a.Cluster != b.Cluster}, {"network", a.Network != b.Network},
		{"locality", a.Locality != b.Locality}, {"node", a.Node != b.Node},
		{"IP family", a.Families != b.Families}, {"address", a.Address != b.Address},
		{"Gateways", a.Gateways != b.Gateways}, {"Sidecar", a.Sidecar != b.Sidecar},
		{"outboundTrafficPolicy", c.sides[0].OutboundPolicy != c.sides[1].OutboundPolicy},
		{"proxy settings such as DNS capture", differsInDNS},
		{"proxy settings", a.Features != b.Features && a.Kind == mesh.SidecarProxy && !differsInDNS},
		{"labels", a.Labels != b.Labels}, {"namespace", a.Namespace != b.Namespace},
	} {
		if attribute.differs {
			names = append(names, attribute.name)
		}
	}
	const sameResources = "the same routes and policies apply, but the proxies differ in "
	return result.Cause{Word: "attributes", Text: sameResources + cmp.Or(strings.Join(names, ", "), "workload")}
}
