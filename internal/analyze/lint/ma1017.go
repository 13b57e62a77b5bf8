package lint

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

var callerUnknown = &Rule{
	ID: "MA1017", Name: "caller-unknown", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "Pod", "Deployment", "StatefulSet", "Namespace"},
	Run: func(p *Pass) {
		for view, policy := range p.enforced() {
			if p.focus.skipsPolicy(view, policy) && len(p.focus.routes) == 0 { // routes decide which clients use mTLS
				continue
			}
			touched := p.guarded(view, policy, result.Sidecar, result.Waypoint)
			if len(touched)+len(p.ambient().byPolicy[policy.Ref()]) == 0 && (p.whole() || len(p.guarded(view, policy, result.Router)) > 0) {
				continue // else whom it is for may be elsewhere
			}
			var bare []*result.Group // to which nobody proves who he is
			if policy.Spec.GetAction() == security.AuthorizationPolicy_ALLOW && slices.ContainsFunc(policy.Spec.GetRules(), byIdentity) {
				bare = slices.DeleteFunc(slices.Clone(touched), func(g *result.Group) bool { return p.tellsCallers(p.Proxy(g)) })
			}
			for i, rule := range policy.Spec.GetRules() {
				if len(bare) > 0 && byIdentity(rule) {
					p.Report(result.Finding{
						Object: policy.Ref(), Field: fmt.Sprintf("spec.rules[%d].from", i), Severity: result.SeverityError, Symptom: "403",
						Message: "ALLOW rule matches no clients because mTLS is disabled",
						Cause:   "The rule depends on the client's identity, which is available only with mTLS.",
					}, bare...)
					continue
				}
				p.reportLiteralTrustDomains(view, policy, i)
				nobody := len(rule.GetFrom()) > 0
				var unknown []unknownCaller
				for j, from := range rule.GetFrom() {
					all, some := p.unknownIn(view, from.GetSource(), fmt.Sprintf("spec.rules[%d].from[%d].source", i, j))
					nobody = nobody && all
					unknown = append(unknown, some...)
				}
				for _, u := range unknown {
					if u.open {
						p.NotJudged(policy.Ref(), "the policy refers to client %s, but mesh-audit cannot confirm that this client exists: %s", u.value, u.why)
						continue
					}
					f := u.finding(policy, nobody)
					allowsOthers := policy.Spec.GetAction() == security.AuthorizationPolicy_ALLOW && !nobody && !u.except
					if allowsOthers && p.isRetired(&u) { // the comparison of requests shows whether its successor is denied
						f = result.Finding{Object: f.Object, Field: f.Field, Message: f.Message, Severity: result.SeverityInfo}
						f.Cause = "The change removes the last workload with this service account."
					}
					p.Report(f, touched...).missing = u.missing
				}
			}
		}
	},
}

// isRetired reports whether pods had an unknown source's service account before a change.
func (p *Pass) isRetired(u *unknownCaller) bool {
	if p.baseInput == nil || u.missing == nil {
		return false
	}
	account := u.missing.key
	pods := inNamespace(p.baseInput.Pods, account.Namespace, func(pod *snapshot.Pod) string { return pod.Namespace })
	return slices.ContainsFunc(pods, func(pod snapshot.Pod) bool { return orDefault(pod.ServiceAccount) == account.Name })
}

// byIdentity reports a rule that only callers with an identity meet.
func byIdentity(rule *security.Rule) bool {
	return len(rule.GetFrom()) > 0 && !slices.ContainsFunc(rule.GetFrom(), func(from *security.Rule_From) bool {
		return !authz.ListsIdentities(from.GetSource())
	})
}

// tellsCallers reports that mutual TLS may come to a port of a Service's pod: neither its
// PeerAuthentications nor the DestinationRules of all callers disable it.
func (p *Pass) tellsCallers(server *mesh.Proxy) bool {
	modes := server.View.WorkloadMTLS(server.Namespace, server.Labels)
	return server.Kind == mesh.WaypointProxy || len(server.Targets) == 0 ||
		slices.ContainsFunc(server.Targets, func(t mesh.ServiceTarget) bool {
			return modes.At(t.TargetPort) != mesh.MTLSDisable &&
				!p.plaintextTo(server.View, envoy.OutboundCluster(t.Port.Number, "", t.Service.Host))
		})
}

// plaintextTo reports a cluster to which DestinationRules have all callers send plaintext.
func (p *Pass) plaintextTo(view *mesh.View, cluster string) bool {
	if p.scopesWithRule == nil {
		p.scopesWithRule = map[string][]*result.Scope{}
		var seen xdslist.Seen[*result.Resource]
		for _, scopes := range p.scopesByClusters() {
			for _, r := range seen.Add(scopes[0].Resources.CDS) {
				if len(r.Parts) > 0 && r.Parts[0].Rule != nil && *r.Parts[0].Rule != "" {
					host := envoy.ParseClusterName(r.Name).Host
					p.scopesWithRule[host] = append(p.scopesWithRule[host], scopes[0])
				}
			}
		}
	}
	sends := func(s *result.Scope, plaintext bool) bool {
		return p.Proxy(p.groups[s.ID][0]).View == view && p.disablesTLS(s, cluster) == plaintext && p.leadsTo(s, cluster)
	}
	disablesTLS := func(s *result.Scope) bool { return p.disablesTLS(s, cluster) }
	if !slices.ContainsFunc(p.scopesWithRule[envoy.ParseClusterName(cluster).Host], disablesTLS) {
		return false
	}
	hasSender := false
	for s := range p.scopes() {
		hasSender = hasSender || sends(s, true)
	}
	if !hasSender {
		return false
	}
	for s := range p.scopes() {
		if sends(s, false) {
			return false
		}
	}
	return true
}

// disablesTLS reports whether the DestinationRule of a cluster in a scope has the TLS mode DISABLE.
func (p *Pass) disablesTLS(s *result.Scope, cluster string) bool {
	name := ruleOf(s, cluster)
	if name == "" {
		return false
	}
	rule := p.ruleNamed(s, name)
	if rule == nil {
		return false
	}
	says := cause.TLSFor(rule, envoy.ParseClusterName(cluster))
	return says.ClientTLSSettings != nil && says.GetMode() == networking.ClientTLSSettings_DISABLE
}

// unknownCaller is a principal or namespace that nobody has.
type unknownCaller struct {
	source, field, value, why string
	right                     []string // the list in which it stands, as it is meant
	meant                     string   // empty: it is not known
	except                    bool     // all others are meant
	certain                   bool     // nobody will have it as things are
	open                      bool     // somebody may, who is not in the input

	missing *missingResource // the service account; nil if the source is wrong for another reason
}

func (u *unknownCaller) finding(policy *authorizationPolicy, nobody bool) result.Finding {
	f := result.Finding{Object: policy.Ref(), Field: u.source + "." + u.field, Symptom: "403"}
	denies := policy.Spec.GetAction() == security.AuthorizationPolicy_DENY
	if denies != u.except {
		f.Symptom = "requests that should be denied are allowed"
	}
	verb := "refers to"
	if u.except {
		verb = "excludes"
		if denies {
			f.Severity = result.SeverityError
		}
	}
	f.Message = fmt.Sprintf("%s rule %s unknown source %s", policy.Spec.GetAction(), verb, u.value)
	f.Cause = sentence(u.why)
	if nobody && !denies && !u.except {
		f.Cause += " The rule allows no clients."
		if u.certain || u.meant != "" { // else the caller may yet be deployed
			f.Severity = result.SeverityError
		}
	}
	if u.meant != "" {
		f.Cause += didYouMean(u.meant)
		f.Fix = []result.Fix{{Object: policy.Ref(), Field: u.source, YAML: u.field + ": " + list(u.right, "", "")}}
	}
	return f
}

// unknownIn are the principals and namespaces of a source that nobody has. all: so nobody
// fits it.
func (p *Pass) unknownIn(view *mesh.View, source *security.Source, at string) (all bool, out []unknownCaller) {
	for _, list := range []struct {
		field   string
		values  []string
		unknown func(*mesh.View, string) *unknownCaller
		except  bool
	}{
		{"principals", source.GetPrincipals(), p.unknownPrincipal, false}, {"namespaces", source.GetNamespaces(), p.unknownNamespace, false},
		{"notPrincipals", source.GetNotPrincipals(), p.unknownPrincipal, true}, {"notNamespaces", source.GetNotNamespaces(), p.unknownNamespace, true},
	} {
		found, right := 0, slices.Clone(list.values)
		for i, value := range list.values {
			if strings.Contains(value, "*") {
				continue
			}
			// An exception for nobody harms nobody, if nobody else is meant.
			if u := list.unknown(view, value); u != nil && (!list.except || u.meant != "" || u.open) {
				u.source, u.field, u.value, u.right, u.except = at, list.field, value, right, list.except
				right[i] = cmp.Or(u.meant, value)
				out = append(out, *u)
				if !u.open && !list.except {
					found++
				}
			}
		}
		all = all || found > 0 && found == len(list.values)
	}
	return all, out
}

// unknownNamespace says that a namespace is not there; nil: it is, or may be.
func (p *Pass) unknownNamespace(view *mesh.View, value string) *unknownCaller {
	if view.Namespaces[value] != nil {
		return p.withoutProxies(view, value, "")
	}
	u := &unknownCaller{why: "the namespace was not found"}
	for i := range p.Mesh.Snapshot.Namespaces {
		if name := p.Mesh.Snapshot.Namespaces[i].Name; snapshot.Nearly(name, value) {
			u.meant = name
		}
	}
	u.open = !p.whole() && u.meant == ""
	return u
}

// unknownPrincipal says why nobody has a principal; nil: somebody has, or it is not known.
func (p *Pass) unknownPrincipal(view *mesh.View, value string) *unknownCaller {
	if rest, prefixed := strings.CutPrefix(value, "spiffe://"); prefixed {
		return &unknownCaller{meant: rest, certain: true, why: "principals must not include the spiffe:// prefix"}
	}
	parts := strings.Split(value, "/")
	if len(parts) != 5 || parts[1] != "ns" || parts[3] != "sa" {
		return &unknownCaller{certain: true, why: "principals must have the form TRUST-DOMAIN/ns/NAMESPACE/sa/SERVICE-ACCOUNT"}
	}
	domain, namespace, account := parts[0], parts[2], parts[4]
	domains := append([]string{view.Config.GetTrustDomain(), "cluster.local"}, view.Config.GetTrustDomainAliases()...)
	if !slices.Contains(domains, domain) { // of another mesh, maybe
		return &unknownCaller{open: true, why: "this mesh's trust domain is " + domains[0]}
	}
	if p.identities().ofWorkloads[serviceAccount{namespace, account}] {
		return p.withoutProxies(view, namespace, account)
	}
	u, accounts, known := &unknownCaller{}, []string{}, true
	u.missing = missingObject(result.Ref{Kind: "ServiceAccount", Namespace: namespace, Name: account})
	named := func(namespace, account string) string { return domain + "/ns/" + namespace + "/sa/" + account }
	for _, w := range p.workloads("") {
		if snapshot.Nearly(w.namespace+"/"+w.account, namespace+"/"+account) {
			u.meant = named(w.namespace, w.account)
		}
		if w.namespace != namespace {
			continue
		}
		known = known && w.account != ""
		if !slices.Contains(accounts, w.account) {
			accounts = append(accounts, w.account)
		}
	}
	slices.Sort(accounts)
	switch {
	case u.meant == "" && p.mayBeAssumedGateway(namespace, account):
		return &unknownCaller{open: true, why: "it might be a gateway whose pods are not in the input"}
	case p.inventory().Object(u.missing.key).Presence == inventory.Unknown,
		u.meant == "" && (!known || len(accounts) == 0 && !p.whole() || view.MissingClusters != nil || !view.Multicluster() && joined(view)):
		return &unknownCaller{open: true, why: "no workload in the input uses this service account"}
	case len(accounts) == 0:
		u.why = "namespace " + namespace + " has no workloads"
		if namespace, account := p.elsewhere(account); u.meant == "" && namespace != "" {
			u.meant = named(namespace, account)
		}
		return u
	}
	u.why = fmt.Sprintf("workloads in namespace %s use these service accounts: %s",
		namespace, strings.Join(accounts[:min(len(accounts), mostExamples)], ", "))
	if len(accounts) > mostExamples {
		u.why += " and others"
	}
	for _, other := range accounts {
		// Who names a workload's own account often has forgotten to make it.
		if u.meant == "" && len(accounts) == 1 && other == "default" && p.runs(namespace, account) {
			u.meant = named(namespace, other)
		}
	}
	if namespace, account := p.elsewhere(account); u.meant == "" && namespace != "" {
		u.meant = named(namespace, account)
	}
	return u
}

// mayBeAssumedGateway reports whether a gateway whose namespace and service account are only assumed might have an identity.
func (p *Pass) mayBeAssumedGateway(namespace, account string) bool {
	for g := range p.gateways() {
		if p.isAssumedGateway(g) && (g.Namespace == namespace || isNamedLikeGateway(namespace+"/"+account)) {
			return true
		}
	}
	return false
}

func isNamedLikeGateway(name string) bool {
	return strings.Contains(name, "gateway") || strings.Contains(name, "ingress")
}

// runs reports a workload by its name, or that of its labels.
func (p *Pass) runs(namespace, name string) bool {
	return slices.ContainsFunc(p.workloads(namespace), func(w workload) bool {
		return w.name == name || w.labels["app"] == name || w.labels["app.kubernetes.io/name"] == name
	})
}

// elsewhere is the only workload of another namespace that may be meant by a service account: one
// that has it in a whole cluster, or the gateway if it is named like one; empty: there is none, or there are several.
func (p *Pass) elsewhere(account string) (string, string) {
	var found []workload
	add := func(namespace, account string) {
		if !slices.ContainsFunc(found, func(w workload) bool { return w.namespace == namespace && w.account == account }) {
			found = append(found, workload{namespace: namespace, account: account})
		}
	}
	for _, w := range p.workloads("") {
		if w.account == account && account != "default" && (p.whole() || isNamedLikeGateway(account)) {
			add(w.namespace, account)
		}
	}
	if len(found) == 0 && isNamedLikeGateway(account) {
		for _, proxy := range p.gateways() {
			add(proxy.Namespace, orDefault(proxy.ServiceAccount))
		}
	}
	if len(found) != 1 {
		return "", ""
	}
	return found[0].namespace, found[0].account
}

// withoutProxies says that who runs in a namespace, as a service account if one is given, has
// no identity: the proxies open the mutual TLS that proves it. Nil: somebody has, or nobody runs.
func (p *Pass) withoutProxies(view *mesh.View, namespace, account string) *unknownCaller {
	if p.identities().ofProxies[view][serviceAccount{namespace, account}] {
		return nil
	}
	snap, runs := p.Mesh.Snapshot, false
	pods := inNamespace(snap.Pods, namespace, func(pod *snapshot.Pod) string { return pod.Namespace })
	for i := range pods {
		pod := &pods[i]
		if account != "" && orDefault(pod.ServiceAccount) != account {
			continue
		}
		if pod.Proxy != nil || mesh.IsAmbient(pod) {
			return nil // of another revision, or ztunnel has the identity
		}
		runs = true
	}
	for i := range snap.Namespaces {
		if ns := &snap.Namespaces[i]; ns.Name == namespace && (ns.Labels["istio.io/dataplane-mode"] == "ambient" || ns.Annotations[snapshot.AssumedAnnotation] != "") {
			return nil // its node has the identity, or its labels are elsewhere
		}
	}
	if !runs {
		return nil
	}
	return &unknownCaller{certain: true, why: "the client pods have no sidecar, so they have no mTLS identity"}
}

// inNamespace returns the elements of one namespace from a list that is sorted by namespace.
func inNamespace[T any](list []T, namespace string, namespaceOf func(*T) string) []T {
	list = list[sort.Search(len(list), func(i int) bool { return namespaceOf(&list[i]) >= namespace }):]
	return list[:sort.Search(len(list), func(i int) bool { return namespaceOf(&list[i]) > namespace })]
}

// joined reports a mesh of several clusters, which calls of other clusters enter with their own
// mutual TLS: what runs there is not in the input.
func joined(view *mesh.View) bool {
	return slices.ContainsFunc(view.Gateways, func(g *snapshot.Config[*networking.Gateway]) bool {
		return slices.ContainsFunc(g.Spec.GetServers(), func(s *networking.Server) bool {
			return s.GetTls().GetMode() == networking.ServerTLSSettings_AUTO_PASSTHROUGH
		})
	})
}
