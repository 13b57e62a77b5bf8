package wds

import (
	"cmp"
	"maps"
	"slices"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const (
	strictPolicyName      = "istio_converted_static_strict"
	convertedPolicyPrefix = "converted_peer_authentication_"

	modeUnset      = security.PeerAuthentication_MutualTLS_UNSET
	modeDisable    = security.PeerAuthentication_MutualTLS_DISABLE
	modePermissive = security.PeerAuthentication_MutualTLS_PERMISSIVE
	modeStrict     = security.PeerAuthentication_MutualTLS_STRICT
)

type peerAuthentication = snapshot.Config[*security.PeerAuthentication]

// peerAuthentications converts STRICT mTLS to DENY policies for connections without a principal (ZT-5).
//
// istiod decides separately which policies exist (convert) and which a workload lists (policyNames).
// In older releases, the two disagree for some combinations of inherited and port-level modes.
// ztunnel enforces the result.
type peerAuthentications struct {
	root        string
	byNamespace map[string][]*peerAuthentication // oldest first
	behaviors   *mesh.AmbientBehaviors
}

var anyPrincipal = []StringMatch{{Type: Presence}}

func (b *builder) addPeerAuthentications() {
	all := b.view.Ambient.PeerAuthentications
	b.peers = peerAuthentications{b.view.RootNamespace, map[string][]*peerAuthentication{}, &b.view.Behaviours.Ambient}
	for _, p := range all {
		b.peers.byNamespace[p.Namespace] = append(b.peers.byNamespace[p.Namespace], p)
	}
	for _, p := range all {
		if groups := b.peers.convert(p); len(groups) > 0 {
			b.Authorizations = append(b.Authorizations, &Authorization{
				Name: convertedPolicyPrefix + p.Name, Namespace: p.Namespace, Scope: WorkloadSelector, Deny: true, Groups: groups, Source: &p.Meta,
			})
		}
	}
	if len(all) > 0 {
		b.Authorizations = append(b.Authorizations, &Authorization{
			Name: strictPolicyName, Namespace: b.peers.root, Scope: WorkloadSelector, Deny: true, Groups: []Group{{{{NotPrincipals: anyPrincipal}}}},
		})
	}
}

func (a *peerAuthentications) oldest(namespace string, matches func(*peerAuthentication) bool) *peerAuthentication {
	if i := slices.IndexFunc(a.byNamespace[namespace], matches); i >= 0 {
		return a.byNamespace[namespace][i]
	}
	return nil
}

func (a *peerAuthentications) hasNoSelector(p *peerAuthentication) bool {
	return p.Spec.GetSelector() == nil || a.behaviors.EmptySelectors && selectsAll(p)
}

func selectsAll(p *peerAuthentication) bool { return len(p.Spec.GetSelector().GetMatchLabels()) == 0 }

func modeOf(p *peerAuthentication) security.PeerAuthentication_MutualTLS_Mode {
	if p == nil {
		return modeUnset
	}
	return p.Spec.GetMtls().GetMode()
}

// convert returns the DENY rules for a workload policy with port-level modes.
func (a *peerAuthentications) convert(p *peerAuthentication) (groups []Group) {
	if p.Namespace == a.root || a.hasNoSelector(p) {
		return nil
	}
	namespace, root := a.oldest(p.Namespace, a.hasNoSelector), a.oldest(a.root, a.hasNoSelector)
	strictRoot := modeOf(namespace) == modeUnset && modeOf(root) == modeStrict
	inheritsRoot := modeOf(p) == modeUnset || !a.behaviors.StrictPorts
	skipsStrictPorts := cmp.Or(modeOf(p), modeOf(namespace)) == modeStrict || strictRoot && inheritsRoot
	exemptsPorts := cmp.Or(modeOf(p), modeOf(cmp.Or(namespace, root))) == modeStrict
	if a.behaviors.InheritedPortModes {
		exemptsPorts = cmp.Or(modeOf(p), modeOf(namespace), modeOf(root)) == modeStrict
	}

	var exemptions Group
	ports := p.Spec.GetPortLevelMtls()
	for _, port := range slices.Sorted(maps.Keys(ports)) {
		switch mode := ports[port].GetMode(); {
		case mode == modeStrict && !skipsStrictPorts:
			groups = append(groups, Group{{{NotPrincipals: anyPrincipal, DestinationPorts: []uint32{port}}}})
		case (mode == modePermissive || mode == modeDisable) && exemptsPorts:
			exemptions = append(exemptions, Rules{{NotDestinationPorts: []uint32{port}}})
		}
	}
	if len(exemptions) == 0 {
		return groups
	}
	plaintext := Rules{{NotPrincipals: anyPrincipal}}
	if modeOf(p) == modeStrict {
		exemptions = slices.Insert(exemptions, 0, plaintext)
	}
	if strictRoot || modeOf(namespace) == modeStrict {
		exemptions = append(exemptions, plaintext)
	}
	return append(groups, exemptions)
}

// policyNames returns the converted policy that a workload lists, if any.
func (a *peerAuthentications) policyNames(workload *snapshot.Meta) []string {
	var own, root *peerAuthentication
	if workload.Namespace != a.root {
		root = a.oldest(a.root, a.hasNoSelector)
		own = a.oldest(workload.Namespace, func(p *peerAuthentication) bool {
			return snapshot.Selects(p.Spec.GetSelector().GetMatchLabels(), workload.Labels)
		})
	}
	strict := cmp.Or(modeOf(own), modeOf(a.oldest(workload.Namespace, selectsAll)), modeOf(root)) == modeStrict
	if own != nil {
		for _, port := range own.Spec.GetPortLevelMtls() {
			mode := port.GetMode()
			exemptsDisabled := modeOf(own) == modeStrict || strict && a.behaviors.InheritedPortModes
			if !strict && mode == modeStrict || strict && mode == modePermissive || exemptsDisabled && mode == modeDisable {
				return []string{own.Namespace + "/" + convertedPolicyPrefix + own.Name}
			}
		}
	}
	if strict {
		return []string{a.root + "/" + strictPolicyName}
	}
	return nil
}
