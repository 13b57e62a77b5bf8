package calls

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"maps"
	"net/netip"
	"regexp/syntax"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	networkauthzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/ext_authz/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/mesh-audit/mesh-audit/internal/lib/protofields"
)

// Analyzer inspects proxy configurations without sending requests through them. It caches results
// by message identity, so proxies that share messages also share the work. An Analyzer is not safe
// for concurrent use.
type Analyzer struct {
	matcher  *Proxy // has no configuration; caches regular expressions
	digests  map[proto.Message]uint64
	chains   map[*listenerv3.FilterChain]*chainAnalysis
	hosts    map[*routev3.VirtualHost]*hostAnalysis
	clusters map[clusterMessages]*ClusterSurvey
	peers    map[string]*PeerMatcher
	loaded   loadCache
	buffer   []byte
}

// NewAnalyzer returns an empty Analyzer.
func NewAnalyzer() *Analyzer {
	return &Analyzer{
		matcher: New(Messages{}), digests: map[proto.Message]uint64{}, chains: map[*listenerv3.FilterChain]*chainAnalysis{},
		hosts: map[*routev3.VirtualHost]*hostAnalysis{}, clusters: map[clusterMessages]*ClusterSurvey{}, peers: map[string]*PeerMatcher{},
		loaded: newLoadCache(),
	}
}

// targets lists the clusters that a filter chain or a virtual host can select.
type targets struct {
	clusters []string
	any      bool // the request names the cluster, in its SNI or in a header
}

func (t *targets) add(cluster string) {
	if cluster != "" && !slices.Contains(t.clusters, cluster) {
		t.clusters = append(t.clusters, cluster)
	}
}

type chainAnalysis struct {
	*chain
	targets
	peers       []*PeerMatcher
	authorizers []string
	policies    *policyRules // built on first use
}

type hostAnalysis struct {
	targets
	digest uint64
	routes *ruleSet // built on first use
}

func (a *Analyzer) entry(message *listenerv3.FilterChain) *chainAnalysis {
	c := a.chains[message]
	if c == nil {
		c = &chainAnalysis{chain: &chain{message: message, memo: a.matcher.memo}}
		a.chains[message] = c
	}
	return c
}

func (a *Analyzer) chain(message *listenerv3.FilterChain) *chainAnalysis {
	c := a.entry(message)
	if c.digest != 0 {
		return c
	}
	c.digest = a.digest(message) | 1
	c.decode()
	for i, filter := range message.GetFilters() {
		switch config := c.filters[i].(type) {
		case *tcpv3.TcpProxy:
			c.add(config.GetCluster())
			for _, weighted := range config.GetWeightedClusters().GetClusters() {
				c.add(weighted.GetName())
			}
		case *networkauthzv3.ExtAuthz:
			c.authorizers = append(c.authorizers, config.GetGrpcService().GetEnvoyGrpc().GetClusterName())
		case *hcmv3.HttpConnectionManager:
			for _, f := range c.http(config).filters {
				if authz, ok := f.config.(*authzv3.ExtAuthz); ok {
					c.authorizers = append(c.authorizers, authorizer(authz))
				}
			}
		default:
			c.any = c.any || filterKind(filter.GetName(), filter.GetTypedConfig()) == "sni_cluster"
		}
	}
	c.peers = a.peerMatchers(c.chain)
	return c
}

func (a *Analyzer) host(message *routev3.VirtualHost) *hostAnalysis {
	if known := a.hosts[message]; known != nil {
		return known
	}
	h := &hostAnalysis{targets: targetsOf(message), digest: a.digest(message)}
	a.hosts[message] = h
	return h
}

func targetsOf(message *routev3.VirtualHost) (t targets) {
	for _, route := range message.GetRoutes() {
		t.any = t.any || route.GetRoute().GetClusterHeader() != ""
		for _, name := range clustersOf(route.GetRoute()) {
			t.add(name)
		}
	}
	return t
}

var digestSeed = maphash.MakeSeed()

func mix(a, b uint64) uint64 { return maphash.Comparable(digestSeed, [2]uint64{a, b}) }

func (a *Analyzer) digest(m proto.Message) uint64 {
	var err error
	if a.buffer, err = (proto.MarshalOptions{Deterministic: true}).MarshalAppend(a.buffer[:0], m); err != nil {
		return maphash.Comparable(digestSeed, m) // equal only to itself
	}
	return maphash.Bytes(digestSeed, a.buffer)
}

// digestWithout hashes a message except for some of its fields.
func (a *Analyzer) digestWithout(m proto.Message, omitted ...protoreflect.Name) uint64 {
	digest, known := a.digests[m]
	if !known {
		digest = a.digest(protofields.Without(m, omitted...))
		a.digests[m] = digest
	}
	return digest
}

// PeerMatcher is a test of the identity or the address of a proxy's client.
type PeerMatcher struct {
	Key     string // equal for equal tests
	Matches func(identity string, address netip.Addr) bool
	// Examples are identities that match. If Exact is set, no other identity does.
	Examples []string
	Exact    bool
}

// peerMatchers returns the tests in a filter chain's TLS settings and RBAC policies.
func (a *Analyzer) peerMatchers(c *chain) []*PeerMatcher {
	found := map[*PeerMatcher]bool{}
	for _, name := range accepted(c.tls.GetCommonTlsContext()) {
		found[a.identityMatcher(name)] = true
	}
	var visit func(principals ...*rbacv3.Principal)
	visit = func(principals ...*rbacv3.Principal) {
		for _, id := range principals {
			id = withSourceRanges(id)
			if name := principalName(id); name != nil {
				found[a.identityMatcher(name)] = true
			}
			if h := id.GetHeader(); strings.EqualFold(h.GetName(), clientCertHeader) && c.manager != nil && !testsPresence(h) {
				found[a.clientCertMatcher(h, c.manager.config)] = true
			}
			if cidr := cmp.Or(id.GetDirectRemoteIp(), id.GetRemoteIp(), id.GetSourceIp()); cidr != nil {
				found[a.addressMatcher(cidr)] = true
			}
			if id.GetNotId() != nil {
				visit(id.GetNotId())
			}
			visit(id.GetAndIds().GetIds()...)
			visit(id.GetOrIds().GetIds()...)
		}
	}
	for _, rules := range c.rules() {
		for _, policy := range rules.GetPolicies() {
			visit(policy.GetPrincipals()...)
		}
	}
	return slices.SortedFunc(maps.Keys(found), func(x, y *PeerMatcher) int { return strings.Compare(x.Key, y.Key) })
}

func (a *Analyzer) identityMatcher(m *nameMatcher) *PeerMatcher {
	expression := m.GetSafeRegex().GetRegex()
	key := fmt.Sprintln(m.GetExact(), m.GetPrefix(), m.GetSuffix(), m.GetContains(), expression, m.GetIgnoreCase())
	if a.peers[key] == nil {
		required := requiredLiteral(expression) // most identities fail this much cheaper test
		a.peers[key] = &PeerMatcher{
			Key: key, Examples: slices.Clone(a.matcher.accounts(m)[:1]), Exact: m.GetExact() != "" && !m.GetIgnoreCase(),
			Matches: func(identity string, _ netip.Addr) bool {
				return strings.Contains(identity, required) && a.matcher.text(m, identity) != no
			},
		}
	}
	return a.peers[key]
}

// clientCertMatcher tests the client's identity through the X-Forwarded-Client-Cert header that the proxy sets.
func (a *Analyzer) clientCertMatcher(h *routev3.HeaderMatcher, hcm *hcmv3.HttpConnectionManager) *PeerMatcher {
	details := hcm.GetSetCurrentClientCertDetails()
	key := fmt.Sprint(clientCertHeader, h, details)
	if a.peers[key] == nil {
		a.peers[key] = &PeerMatcher{Key: key, Matches: func(identity string, _ netip.Addr) bool {
			return a.matcher.headerValue(h, clientCertElement(details, "", identity)) != no
		}}
	}
	return a.peers[key]
}

func (a *Analyzer) addressMatcher(cidr *corev3.CidrRange) *PeerMatcher {
	key := fmt.Sprintf("%s/%d", cidr.GetAddressPrefix(), cidr.GetPrefixLen().GetValue())
	if a.peers[key] == nil {
		a.peers[key] = &PeerMatcher{Key: key, Matches: func(_ string, address netip.Addr) bool { return inRange(cidr, address) }}
	}
	return a.peers[key]
}

// requiredLiteral returns a string that every match of a regular expression contains. It can be empty.
func requiredLiteral(expression string) (longest string) {
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil || tree.Op != syntax.OpConcat {
		return ""
	}
	for _, part := range tree.Sub {
		if part.Op == syntax.OpLiteral && part.Flags&syntax.FoldCase == 0 && len(part.Rune) > len(longest) {
			longest = string(part.Rune)
		}
	}
	return longest
}
