package lint

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// Pass is all that a rule sees of a mesh. What several rules need is found once.
type Pass struct {
	Audit  *result.Audit
	Mesh   *mesh.Mesh
	Ways   *follow.Follower
	Causes *cause.Finder

	// Conflicts are service ports that another one keeps from a listener (LDS-9).
	Conflicts []scope.Exclusion

	dependencies *dependency.Index
	omitted      func() []omittedHost      // see omittedHosts
	baseMesh     *mesh.Mesh                // set only for the head of a comparison
	baseNetwork  func() *dataplane.Network // likewise
	baseTraffic  *traffic.Seen             // likewise, and only with traffic data
	baseInput    *snapshot.Snapshot        // like baseMesh, but also set if the pass has a focus

	otherRevision *Pass // in a diff, the base's pass for the head, and the reverse
	assumedCharts func() []assumedChart

	find       func(string) *Rule // Find, which rules cannot call: it knows them all
	computed   *audit.Computation
	gaps       []result.Gap // of the audit, as they apply to lint
	rule       *Rule
	judged     []*Rule
	findings   []*finding
	said       map[saying]*finding
	notJudged  []result.Unjudged
	spent      ruleWork                     // by the current rule
	limited    []string                     // IDs of the rules that skipped a check
	unlimited  bool                         // see Options.Unlimited
	budget     int64                        // bytes that a connection may have; 0: any
	severities map[string]result.Severity   // instead of the rules' own, by id
	smallCosts bool                         // whether to report small costs
	whole      func() bool                  // see allClustersWhole
	rules      map[ruleKey]*destinationRule // see ruleNamed
	unused     []unusedRule
	someUnused bool                                    // a limit kept unused incomplete
	fixed      *result.Ref                             // the resource whose fix is being tried, or nil. Warnings about others can be skipped.
	work       map[string][]workload                   // see workloads
	selections map[string]selecting                    // see selected
	lost       map[lostKey][]lostHost                  // see lostHosts
	calls      *explain.Calls                          // nil: none was explained yet
	unrouted   map[*mesh.VirtualService]*result.Reason // see notRouted
	routing    map[routingKey][]scope.Exclusion        // see notRoutedAt

	focus    *focus   // nil if every check runs
	controls sync.Map // of *control, by a description of the excerpt
	complete *Pass    // the same mesh without a focus; nil until it is needed

	groups    map[string][]*result.Group // by scope; those whose calls all come to their proxies first
	first     map[string]*mesh.Proxy     // of each group
	dead      []*deadEnd                 // see deadEnds
	leading   map[result.Ref]bool        // objects whose routes are dead ends; nil: see isDeadEnd
	swept     bool
	witnesses map[witnessKey]calls.Call // see witnessesOfDeadEnds
	bound     map[result.Ref]bool       // VirtualServices of gateways; nil: see forGateways
	targets   targetIndex
	ledHosts  map[*result.Scope]map[string]bool // see leadsToHost
	routes    map[[2]string]*big.Int            // see routed
	routers   map[string][]result.Ref           // see routersOfHosts
	parts     map[string][]placedPart           // see partsOf

	routingListeners xdslist.Segments[*result.Resource, []*result.Resource] // see routingResources
	originatesTLS    map[*result.Resource]bool                              // by cluster; see opens
	destinations     sets.Set[string]                                       // see routeDestinations

	byNamespace    map[string][]*result.Group // "" has all groups; see guarded
	gatewayGroups  []*result.Group            // see gateways
	ports          map[portKey][2]bool        // see onPort
	lastClusters   *usableClusters            // see usableClustersFor
	scopesWithRule map[string][]*result.Scope // one for each distinct cluster with a DestinationRule, by host; see plaintextTo
	ambient        func() *ambientMesh
	toTLSPorts     func() []*tlsPort
	identities     func() identityIndex

	byLabel         map[string]map[string][]*result.Group     // see groupsByLabel
	labeled         map[namespacedLabel]map[string][]workload // see workloadsByLabel
	firstCaller     map[ruleInView]int                        // see sampleCallers
	distinctProxies map[*mesh.View][]*mesh.Proxy              // see proxiesByIdentity
	namespaceBits   map[string]int                            // see routed
}

func newPass(c *audit.Computation, o *Options) *Pass {
	p := &Pass{
		computed: c, selections: map[string]selecting{}, routing: map[routingKey][]scope.Exclusion{},
		find: Find, Audit: c.Audit, Mesh: c.Mesh(), groups: map[string][]*result.Group{}, Conflicts: c.TurnedAway(),
		said: map[saying]*finding{}, unrouted: map[*mesh.VirtualService]*result.Reason{},
		lost: map[lostKey][]lostHost{}, ledHosts: map[*result.Scope]map[string]bool{}, ports: map[portKey][2]bool{},
		byLabel: map[string]map[string][]*result.Group{}, labeled: map[namespacedLabel]map[string][]workload{},
		firstCaller: map[ruleInView]int{}, distinctProxies: map[*mesh.View][]*mesh.Proxy{},
	}
	p.budget, p.severities, p.smallCosts = o.Budget, o.Severities, o.SmallCosts
	p.unlimited = o.Unlimited
	p.originatesTLS = map[*result.Resource]bool{}
	p.dependencies, p.witnesses = dependency.New(p.Mesh, o.Traffic), o.witnesses
	p.whole = sync.OnceValue(p.allClustersWhole)
	p.Ways = follow.FromAudit(p.Mesh, p.Audit)
	p.Ways.Network().UseValidator(o.Validator)
	p.gaps = injector.ResolveGaps(p.Audit.Gaps, p.Mesh)
	p.ambient, p.toTLSPorts = sync.OnceValue(p.indexAmbient), sync.OnceValue(p.findTLSPorts)
	p.identities = sync.OnceValue(p.indexIdentities)
	p.assumedCharts = sync.OnceValue(p.findAssumedCharts)
	p.Causes = cause.New(p.Mesh, p.Ways)
	p.Mesh = withAllClusters(p.Mesh)
	for i := range p.Audit.Groups {
		g := &p.Audit.Groups[i]
		if p.groups[g.Scope] = append(p.groups[g.Scope], g); g.Kind == result.Router {
			p.gatewayGroups = append(p.gatewayGroups, g)
		}
	}
	for _, groups := range p.groups {
		slices.SortStableFunc(groups, func(a, b *result.Group) int { return cmp.Compare(p.redirected(a), p.redirected(b)) })
	}
	return p
}

func (p *Pass) run(rules []*Rule) {
	for _, rule := range rules {
		if p.unread(rule.Needs) {
			p.rule = rule
			p.NotJudged(result.Ref{}, "this lint rule was skipped because mesh-audit could not read "+
				"one of the resource kinds that the rule needs (%s)", strings.Join(rule.Needs, ", "))
			continue
		}
		p.rule = rule
		p.spent = ruleWork{}
		p.judged = append(p.judged, rule)
		rule.Run(p)
	}
}

// mainFindings leaves out what is said of an object that changes nothing where another
// finding says whose calls fail by it: they have one cause. That those are not accepted
// has another one. So it leaves out what is said of an object in general where an error says more.
func (p *Pass) mainFindings() []*finding {
	failing, known := map[result.Ref]bool{}, map[result.Ref]int{} // how general the errors are at least
	explained := map[result.Ref]bool{}                            // by a rule for that particular failure
	for _, f := range p.findings {
		failing[f.Object] = failing[f.Object] || len(f.touched) > 0
		explained[f.Object] = explained[f.Object] || len(f.touched) > 0 && !f.fallback
		if least, any := known[f.Object]; f.Severity == result.SeverityError && (!any || f.general < least) {
			known[f.Object] = f.general
		}
	}
	return slices.DeleteFunc(mergeDuplicates(p.findings), func(f *finding) bool {
		if f.fallback && explained[f.Object] {
			return true
		}
		least, any := known[f.Object]
		return any && least < f.general || len(f.touched) == 0 && failing[f.Object] && !slices.Contains(independentRules, f.Rule)
	})
}

// independentRules report problems that no other finding on the same object explains.
var independentRules = []string{"MA1050", "MA1053", "MA2018", "MA2024", "MA2025", "MA2031"}

// unread reports that objects of one of the kinds could not be read.
func (p *Pass) unread(kinds []string) bool {
	return slices.ContainsFunc(p.gaps, func(gap result.Gap) bool {
		return gap.Kind == result.Unread && slices.Contains(kinds, gap.Object.Kind)
	})
}

// NotJudged notes what may be wrong with an object, and depends on what the input need not have.
func (p *Pass) NotJudged(of result.Ref, format string, args ...any) {
	p.addUnjudged(result.Unjudged{Rule: p.rule.ID, Object: of, Text: fmt.Sprintf(format, args...)})
}

func (p *Pass) addUnjudged(u result.Unjudged) {
	if !slices.ContainsFunc(p.notJudged, func(o result.Unjudged) bool { return o.Object == u.Object && o.Text == u.Text }) {
		p.notJudged = append(p.notJudged, u)
	}
}

// Report adds a finding about an object that touches the proxies of groups. The rule's
// name and severity are filled in. What is said twice is one finding. Its fixes are
// guesses, the likeliest first: they are tried.
func (p *Pass) Report(f result.Finding, touched ...*result.Group) *finding {
	f.Rule, f.Name, f.Severity = p.rule.ID, p.rule.Name, cmp.Or(f.Severity, p.rule.Severity)
	f.Cause = strings.TrimSpace(f.Cause)
	said := saying{f.Rule, f.Object, f.Field, f.Message, f.Cause}
	known := p.said[said]
	if known == nil {
		known = &finding{Finding: f, touched: map[*result.Group]bool{}, edits: f.Fix}
		known.Fix = nil
		p.said[said] = known
		if !p.isPoolService(f.Object) {
			p.findings = append(p.findings, known)
		}
	}
	for _, g := range touched {
		known.touched[g] = true
	}
	return known
}

// saying is equal for findings that say the same.
type saying struct {
	rule                  string
	object                result.Ref
	field, message, cause string
}

// finding is one with whom it touches.
type finding struct {
	result.Finding
	touched  map[*result.Group]bool
	edits    []result.Fix // to be tried
	dead     *deadEnd     // see reportDeadEnd; nil: of none
	general  int          // 0: it knows which part of the object is wrong; else the more, the less it knows
	fallback bool         // omitted if another rule reports failures for the same object
	subjects []string     // sorted names that the finding combines from several fields; part of its fingerprint
	// earlierFingerprints are those in the baselines of releases with other masks, or none.
	earlierFingerprints []string

	missing   *missingResource // the resource whose absence the finding rests on, or nil
	related   []result.Ref     // other resources whose namespace or content decides the finding
	decidedAt []*result.Group  // the proxies whose configuration shows a finding that affects none
	guesses   string           // the end of Cause, which names the assumptions; see weighGuesses

	guessedSidecar dataplane.Doubt // not zero if the fault exists only with a server's guessed sidecar

	providerHost string   // the host of an extension provider that the proxies do not receive
	duplicate    *finding // see mergeDuplicates
	acknowledged bool     // an entry of the ignore annotation names its client and host
}

// nameExamples names the first workloads that each finding affects.
func (p *Pass) nameExamples(findings []*finding) {
	nameOf := map[*result.Group]string{}
	for _, f := range findings {
		var first []string // sorted; one more than is shown
		for g := range f.touched {
			if isAssumedSidecar(g) && !f.Assumed {
				continue
			}
			if nameOf[g] == "" {
				nameOf[g] = p.nameOf(g)
			}
			if i, found := slices.BinarySearch(first, nameOf[g]); !found && i <= mostExamples {
				first = slices.Insert(first[:min(len(first), mostExamples)], i, nameOf[g])
			}
		}
		f.Examples, f.More = first[:min(len(first), mostExamples)], len(first) > mostExamples
	}
}

// mostExamples is how many workloads a finding names.
const mostExamples = 3

// nameOf is a group as people call it: "namespace/workload", or its pod.
func (p *Pass) nameOf(g *result.Group) string {
	if _, name, ok := strings.Cut(g.Workload, "/"); ok {
		return g.Namespace + "/" + result.InCluster(name, g.Cluster)
	}
	return g.Namespace + "/" + p.Proxy(g).QualifiedName()
}

// Proxy is the first proxy of a group, which stands for all.
func (p *Pass) Proxy(g *result.Group) *mesh.Proxy {
	if p.first == nil {
		p.first = make(map[string]*mesh.Proxy, len(p.Audit.Groups))
		groups, known := map[string]string{}, map[string]bool{}
		for i := range p.Audit.Proxies {
			if proxy := &p.Audit.Proxies[i]; !known[proxy.Group] {
				known[proxy.Group] = true
				groups[proxy.Namespace+"/"+proxy.QualifiedName()] = proxy.Group
			}
		}
		for _, view := range p.Mesh.Views {
			for _, proxy := range slices.Concat(view.Proxies, view.Ztunnels) {
				if id, ok := groups[proxy.Namespace+"/"+proxy.QualifiedName()]; ok {
					p.first[id] = proxy
				}
			}
		}
	}
	return p.first[g.ID]
}

// refText names an object in a message.
func refText(r result.Ref) string {
	kind, _, _ := strings.Cut(r.Kind, ".") // without the API group
	if r.Namespace == "" {
		return kind + " " + r.Name
	}
	return fmt.Sprintf("%s %s/%s", kind, r.Namespace, r.Name)
}
