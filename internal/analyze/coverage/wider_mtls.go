package coverage

import (
	"cmp"
	"maps"
	"slices"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

type peerAuthentication = snapshot.Config[*security.PeerAuthentication]

const (
	inherited  = security.PeerAuthentication_MutualTLS_UNSET
	disabled   = security.PeerAuthentication_MutualTLS_DISABLE
	permissive = security.PeerAuthentication_MutualTLS_PERMISSIVE
	strict     = security.PeerAuthentication_MutualTLS_STRICT
)

// peerAuthenticationOf returns nil if a control plane does not read the policy.
func peerAuthenticationOf(view *mesh.View, key snapshot.Key) *peerAuthentication {
	for _, p := range view.Policies.PeerAuthentications {
		if p.Key() == key {
			return p
		}
	}
	return nil
}

// refusesNothingNew reports whether the edit of a PeerAuthentication can only turn STRICT into PERMISSIVE. Such a port accepts the
// same mutual TLS connections, with the same identities. DISABLE does not qualify, because it removes those identities.
func refusesNothingNew(base, head *mesh.View, policy snapshot.Key) bool {
	specIn := func(view *mesh.View) *security.PeerAuthentication {
		return cmp.Or(peerAuthenticationOf(view, policy), &peerAuthentication{}).Spec
	}
	before, after := specIn(base), specIn(head)
	selectsOtherPods := before != nil && after != nil &&
		!maps.Equal(before.GetSelector().GetMatchLabels(), after.GetSelector().GetMatchLabels())
	if selectsOtherPods {
		return false
	}
	inheritsMutualTLS := !slices.ContainsFunc(slices.Concat(base.Policies.PeerAuthentications, head.Policies.PeerAuthentications),
		func(p *peerAuthentication) bool {
			return (p.Namespace == policy.Namespace || p.Namespace == base.RootNamespace) && disablesMutualTLS(p.Spec)
		})
	isNoStricter := func(port uint32) bool {
		was, is := modeAt(before, port), modeAt(after, port)
		switch {
		case was == inherited && is == inherited: // without the policy, a younger one for the same pods can apply
			return before != nil && after != nil
		case was == inherited:
			return is == permissive && inheritsMutualTLS
		case is == inherited:
			return was == strict && inheritsMutualTLS
		}
		return was == is || was == strict && is == permissive
	}
	const otherPorts = 0
	ports := slices.AppendSeq([]uint32{otherPorts}, maps.Keys(before.GetPortLevelMtls()))
	ports = slices.AppendSeq(ports, maps.Keys(after.GetPortLevelMtls()))
	return !slices.ContainsFunc(ports, func(port uint32) bool { return !isNoStricter(port) })
}

func modeAt(spec *security.PeerAuthentication, port uint32) security.PeerAuthentication_MutualTLS_Mode {
	return cmp.Or(spec.GetPortLevelMtls()[port].GetMode(), spec.GetMtls().GetMode())
}

func disablesMutualTLS(spec *security.PeerAuthentication) bool {
	for _, port := range spec.GetPortLevelMtls() {
		if port.GetMode() == disabled {
			return true
		}
	}
	return spec.GetMtls().GetMode() == disabled
}
