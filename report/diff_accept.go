package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

const acceptInstruction = "run this command and commit the file that it writes:"

// acceptOffer is the command that accepts the results of some environments.
type acceptOffer struct {
	premise  string
	command  string
	isLikely bool     // for every finding that it accepts; otherwise, a comment folds it
	outages  []string // the targets with a known client that it accepts; empty if it is likely
	isMixed  bool     // it accepts several findings
}

// sentence introduces the command. Beside other findings, it names the outages, which the reader might otherwise accept unawares.
func (o acceptOffer) sentence() string {
	text := o.premise + ", " + acceptInstruction
	if o.isMixed {
		return joinSentences(o.outageText(), text)
	}
	return text
}

func (o acceptOffer) outageText() string {
	if len(o.outages) == 0 {
		return ""
	}
	return "Accepting the change lets requests to " + listText(o.outages, diffWorkloads) + " fail."
}

// acceptOffers normally returns at most one offer, because the command checks all environments. Its premise names those that it covers.
func (l *findingList) acceptOffers() (offers []acceptOffer) {
	views := slices.DeleteFunc(slices.Clone(l.views), func(v *diffView) bool { return !v.offersAccepting() })
	for _, same := range groupBy(views, func(v *diffView) string { return v.AcceptCommand }) {
		names := mapped(same, func(v *diffView) string { return v.Environment })
		offer := acceptOffer{premise: same[0].acceptPremise(), command: same[0].AcceptCommand, isLikely: true}
		if len(l.views) > 1 {
			offer.premise += " in " + environmentsText(names)
		}
		accepted := slices.DeleteFunc(slices.Clone(l.problems), func(f *changeFinding) bool {
			return !f.decides || !slices.ContainsFunc(f.environments, func(name string) bool { return slices.Contains(names, name) })
		})
		for _, f := range accepted {
			offer.isLikely = offer.isLikely && f.isAcceptable
			if !f.isAcceptable && f.requests != nil && f.requests[0].Fate != result.CallPassedOn {
				offer.outages = distinct(slices.Concat(offer.outages, f.knownSubjects))
			}
		}
		offer.isMixed = len(accepted) > 1
		offers = append(offers, offer)
	}
	return offers
}

func (v *diffView) offersAccepting() bool {
	hasCommand := v.Result != "" && v.AcceptCommand != ""
	return hasCommand && v.acceptingHelps() && !v.differsOnlyByRelease()
}

// acceptingHelps reports whether --accept removes a reason for the result. In a failed check, that must be a condition,
// because an accepted failure is still a difference.
func (v *diffView) acceptingHelps() bool {
	return slices.ContainsFunc(v.reasons, func(r result.DiffReason) bool {
		isRemovable := v.Result == result.GateIncomplete || r.Kind == result.ReasonCondition
		return r.Decides && r.Acceptable && isRemovable
	})
}

func (v *diffView) acceptPremise() string {
	switch specific := v.stepFor(v.firstReason()).accept; {
	case specific != "":
		return specific
	case v.Result == result.GateIncomplete:
		return "If you have checked that the change is safe"
	case v.hostsOf(isUnreachable) > 0 || len(v.Repair) > 0: // everybody intends such a change, but accepting it repairs nothing
		return "If these requests are meant to fail"
	}
	return "If the change is intended"
}

// isAcceptingLikely reports whether nobody is known to send the requests of a part, or the change deletes their public hosts.
func (v *diffView) isAcceptingLikely() bool {
	for _, toHost := range groupBy(v.ranked, hostOfCall) {
		if !v.deletesPublicHost(toHost) && slices.ContainsFunc(toHost, v.isInUse) || slices.ContainsFunc(toHost, isUnreachable) {
			return false
		}
	}
	inside := slices.DeleteFunc(slices.Clone(v.ranked), isViaGateway)
	return hasNoKnownClient(inside) || !slices.ContainsFunc(inside, isKnownLoss)
}

// losesRouteAndGatewayHost reports whether the causes of a request are removals, apart from the edited Gateways that listed its host.
func (v *diffView) losesRouteAndGatewayHost(c *result.CallChange) bool {
	isGateway := func(id string) bool {
		in := v.inputs[id]
		return in != nil && strings.HasPrefix(in.Ref().Kind+".", "Gateway.")
	}
	others := *c
	others.Causes = slices.DeleteFunc(slices.Clone(c.Causes), isGateway)
	return v.losesHost(&others)
}

// deletesPublicHost reports whether removals leave a host without any route, and no client inside the mesh is known.
func (v *diffView) deletesPublicHost(toHost []*result.CallChange) bool {
	hasOtherFault := func(c *result.CallChange) bool {
		hasRoute := c.After.Status != 0 && c.After.Flag != "NR"
		losesPublicRoute := isViaGateway(c) && !hasRoute
		return !v.losesHost(c) && !v.losesRouteAndGatewayHost(c) || v.isInUse(c) && !losesPublicRoute
	}
	losesRoot := func(c *result.CallChange) bool { return isViaGateway(c) && isPlainRequest(c) }
	return slices.ContainsFunc(toHost, losesRoot) && !slices.ContainsFunc(toHost, hasOtherFault)
}
