package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

func knownClientText(k result.KnownClient) string {
	if k.Object.Source.File == "" {
		return k.Client + " " + k.Evidence
	}
	return k.Client + " " + k.Evidence + " (" + k.Object.Source.String() + ")"
}

func knownClientsOf(calls []*result.CallChange) (known []result.KnownClient) {
	for _, c := range calls {
		known = append(known, c.KnownClients...)
	}
	return known
}

var noKnownClient = textui.Note{Label: "client", Text: "none is known, but an address can also come from a Secret or from code"}

// mightBeUnused reports a workload's failing request that neither traffic data nor a manifest shows.
func mightBeUnused(c *result.CallChange) bool {
	isFromWorkload := c.From.Kind != result.Router && c.From.Workload != ""
	return c.Fate == result.CallFails && isFromWorkload && !hasKnownClient(c)
}

// knownClientNotes give the evidence that workloads send some failing requests, or state that there is none.
func knownClientNotes(calls []*result.CallChange, most int) []textui.Note {
	example := calls[0].From.Namespace + "/" + calls[0].From.Workload
	clients := matchingFirst(knownClientsOf(calls), func(k result.KnownClient) bool { return k.Client == example })
	texts := distinct(mapped(clients, knownClientText))
	switch {
	case isUnreachable(calls[0]): // its cause is the evidence
		return nil
	case len(texts) == 0 && slices.ContainsFunc(calls, mightBeUnused):
		return []textui.Note{noKnownClient}
	case len(texts) > most:
		texts = append(texts[:most], "and "+withCommas(len(texts)-most)+" more")
	}
	return mapped(texts, func(text string) textui.Note { return textui.Note{Label: "client", Text: text} })
}

// forgotten names the unchanged resources and observed clients that still depend on what the change removes or renames.
func (v *diffView) forgotten() []string {
	var objects []result.Ref
	var observed []string
	deniesByDefault := map[string]bool{}
	edits := effect.Edits(v.Diff)
	// If one policy loses a rule, another one denies the request, as it is meant to.
	isForgotten := func(object result.Ref) bool {
		return slices.Contains(referringKinds, object.Kind) && !slices.ContainsFunc(edits, func(in result.Input) bool {
			return refName(in.Ref()) == refName(object) || in.Ref().Kind == object.Kind && strings.HasSuffix(object.Kind, "Policy")
		})
	}
	for _, c := range v.worstFirst(hasFate(result.CallFails)) {
		reachesPod := c.After.Reason == "UndeclaredPort" // so its route is correct
		deniesByDefault[refName(causeWith(c, result.CauseNoRules).Object)] = true
		blocker := blockerOf(c)
		isEditable := remedy(blocker) == "" && blocker.Word != result.CauseUnknownHost
		if isEditable && isForgotten(blocker.Object) && !reachesPod {
			objects = append(objects, blocker.Object)
		}
		usesOldAddress := c.After.Reason == "NoSuchHost" || c.After.Reason == "NoServicePort"
		if usesOldAddress || v.losesWebhookServer(c) {
			for _, known := range c.KnownClients {
				if known.Telemetry && known.Object.Kind == "" { // the mesh configuration names the host, not the client
					continue
				}
				switch known.Object.Kind {
				case "AuthorizationPolicy":
				case "File", "": // traffic data only records the request
					observed = append(observed, "client "+known.Client)
				default:
					objects = append(objects, known.Object)
				}
			}
		}
	}
	for i := range v.Findings.New {
		f := &v.Findings.New[i]
		if f.Severity == result.SeverityError && isForgotten(f.Object) && !deniesByDefault[refName(f.Object)] {
			objects = append(objects, f.Object)
		}
	}
	return distinct(append(mapped(slices.DeleteFunc(objects, result.Ref.IsZero), refText), observed...))
}

// losesWebhookServer reports whether the API server's request fails only because the change removes resources.
func (v *diffView) losesWebhookServer(c *result.CallChange) bool {
	isWebhook := func(k result.KnownClient) bool { return strings.HasSuffix(k.Object.Kind, "WebhookConfiguration") }
	isKept := func(id string) bool { return v.inputs[id] == nil || !v.inputs[id].Head.IsZero() }
	return c.After.Reason == "NoEndpoints" && slices.ContainsFunc(c.KnownClients, isWebhook) && !slices.ContainsFunc(c.Causes, isKept)
}

// referringKinds are the kinds that refer to other resources by name, port or label.
var referringKinds = []string{
	"AuthorizationPolicy", "NetworkPolicy", "Sidecar", "VirtualService", "DestinationRule", "Gateway", "Service",
	"HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "Ingress",
}

// printNeed writes how many of the proxies that receive a host are known to need it.
func printNeed(p *textui.Printer, need *result.HostNeed, all bool) {
	switch {
	case need == nil:
	case len(need.Clients) == 0:
		p.Paragraph("None of these proxies is known to need the host, but an address can also come from a Secret or from code.")
	default:
		subject := count(need.Proxies, "of these proxies is", "of these proxies are")
		if need.Proxies == 0 {
			subject = "Only workloads without running pods are"
		}
		p.Text(subject + " known to need the host:")
		printFirst(p.Indent(), mapped(need.Clients, knownClientText), all, diffLines, p.Indent().Text)
		p.Blank()
	}
}
