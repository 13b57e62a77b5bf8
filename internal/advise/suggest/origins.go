package suggest

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// origins is the value of snapshot.OriginsAnnotation. It outlasts the traffic data from which a namespace's Sidecar was written:
//
//	generated: bank/pay.bank.svc bank/rates.bank.svc
//	cart uses: rates.bank.svc
//	web uses: cart.shop.svc pay.bank.svc
//
// Names omit the cluster domain, which manifests often do not show.
type origins struct {
	generated sets.Set[string]            // egress entries; any other was written by hand, or by an earlier release
	used      map[string]sets.Set[string] // hosts that those entries or "./*" import, by originName
}

const (
	generatedLabelText = "generated"
	usesSuffix         = " uses"
	// anyWorkload is the name for traffic data that identifies only the namespace.
	anyWorkload = "any workload"
	// absentWorkload is the name for all clients that are not in the input. A workload that appears later might be one of them.
	absentWorkload = "an absent workload"
	// maxOriginsBytes leaves room for kubectl's copy of the manifest. Kubernetes limits an object's annotations to 256 KiB in total.
	maxOriginsBytes = 64 << 10
)

// parseOrigins returns nothing if a line is malformed, because that line might name a host that a workload needs.
func parseOrigins(text string) origins {
	o := origins{generated: sets.New[string](), used: map[string]sets.Set[string]{}}
	for line := range strings.Lines(text) {
		label, list, hasLabel := strings.Cut(strings.TrimSpace(line), ":")
		name, isWorkload := strings.CutSuffix(label, usesSuffix)
		switch {
		case strings.Contains(list, ":"): // a tool has folded several lines into one
			return parseOrigins("")
		case hasLabel && label == generatedLabelText:
			o.generated.Insert(strings.Fields(list)...)
		case hasLabel && isWorkload:
			o.used[name] = o.used[name].Union(sets.New(strings.Fields(list)...))
		case strings.TrimSpace(line) != "":
			return parseOrigins("")
		}
	}
	return o
}

func (o origins) String() string {
	var text strings.Builder
	writeLine := func(label string, names sets.Set[string]) {
		if len(names) > 0 {
			text.WriteString(label + ": " + strings.Join(sets.List(names), " ") + "\n")
		}
	}
	writeLine(generatedLabelText, o.generated)
	for _, name := range sortedKeys(o.used) {
		writeLine(name+usesSuffix, o.used[name])
	}
	return text.String()
}

// withoutDomain shortens a host or an egress entry.
func (t *target) withoutDomain(name string) string {
	if short, isService := strings.CutSuffix(name, ".svc."+t.scopes[0].View.Domain); isService {
		return short + ".svc"
	}
	return name
}

func (t *target) withDomain(host string) string {
	if strings.HasSuffix(host, ".svc") {
		return host + "." + t.scopes[0].View.Domain
	}
	return host
}

// originName stays the same across releases. It is empty for a run of a batch workload that no Sidecar can select.
func (c *client) originName() string {
	if c.selector == nil && c.hasGeneratedName() {
		return ""
	}
	return versionSuffix.ReplaceAllString(cmp.Or(selectorName(c.selector), c.name), "")
}

// originsText prefers the destination's manifest, which can be newer than the deployed Sidecar.
func (dr *drafter) originsText(t *target) string {
	if !t.ownsSidecar() || dr.Destination.cannotAnnotate(t.applied) { // its annotation would lack later uses
		return ""
	}
	if text, isEditable := dr.Destination.originsOf(t.applied); isEditable {
		return text
	}
	return t.applied.Annotations[snapshot.OriginsAnnotation]
}

// originsAfter returns the annotation for a draft of a namespace's Sidecar, or "" to leave it as it is.
// An existing Sidecar gets the annotation only when it is narrowed, so that a repair edits nothing but the hosts.
func (dr *drafter) originsAfter(d *draft) string {
	t := d.target
	if dr.traffic == nil || d.sidecar.Spec.GetWorkloadSelector() != nil {
		return ""
	}
	text := dr.originsText(t)
	listed, earlier := t.entriesIn(&d.sidecar), t.entriesIn(t.applied)
	if t.ownsSidecar() {
		isNarrowed := !listed.IsSuperset(earlier) || len(t.applied.Spec.GetEgress()) == 0
		if dr.Destination.cannotAnnotate(t.applied) || text == "" && !isNarrowed {
			return ""
		}
	}
	o := parseOrigins(text)
	o.generated = o.generated.Intersection(listed).Union(listed.Difference(earlier)).Delete("./*", "*/*")
	maps.DeleteFunc(o.generated, func(text string, _ sets.Empty) bool { return dr.newHostList(t).hasVariable(t.withDomain(text)) })
	dr.addUses(o, d)
	updated := o.String()
	if len(updated) > maxOriginsBytes || updated == "" && text != "" {
		return generatedLabelText + ":\n"
	}
	return updated
}

// entriesIn returns the egress entries of a Sidecar, which can be nil, without the cluster domain.
func (t *target) entriesIn(s *sidecar) sets.Set[string] {
	entries := sets.New[string]()
	if s == nil {
		return entries
	}
	for _, listener := range s.Spec.GetEgress() {
		for _, text := range listener.GetHosts() {
			entries.Insert(t.withoutDomain(text))
		}
	}
	return entries.Delete(delivery.ImportNothing)
}

// addUses records the observed hosts that a workload Sidecar would not inherit. It removes none.
func (dr *drafter) addUses(o origins, d *draft) {
	t := d.target
	l := dr.newHostList(t)
	l.keep("./*", "own namespace")
	for text := range o.generated {
		l.keep(t.withDomain(text), "generated")
	}
	index := dr.index(t.scopes[0].View)
	namespacesOf := func(host string) []string {
		namespaces := []string{"*", index.NamespaceOf(host)}
		for _, svc := range index.View.ServicesByHost(host) {
			namespaces = append(namespaces, svc.Namespace)
		}
		return namespaces
	}
	usedWhileAbsent := o.used[absentWorkload].Clone()
	add := func(name string, e *hostEvidence) {
		for _, host := range slices.Concat(sortedKeys(e.observed), sortedKeys(e.related)) {
			namespaces := namespacesOf(host)
			isImported := slices.ContainsFunc(namespaces, func(namespace string) bool { return l.contains(entry{namespace, host}) })
			switch {
			case name == "" || !isImported:
			case l.hasVariable(host): // it cannot be written, so every workload inherits the wildcard that imports it
				for _, namespace := range namespaces {
					o.generated.Delete(namespace + "/*")
				}
			case o.used[name] == nil:
				o.used[name] = usedWhileAbsent.Clone().Insert(t.withoutDomain(host))
			default:
				o.used[name].Insert(t.withoutDomain(host))
			}
		}
	}
	add(anyWorkload, &t.hostEvidence)
	add(absentWorkload, &t.absent)
	for _, c := range slices.Concat(d.clients, t.canaryClients()) {
		add(c.originName(), &c.hostEvidence)
	}
}

// recordOrigins annotates the drafts. It also notes the new uses of the maintained Sidecars, in case their hosts do not change.
func (p *proposer) recordOrigins(drafts []*draft) {
	for _, d := range drafts {
		d.origins = p.originsAfter(d)
		d.sidecar.Annotations = withOrigins(d.sidecar.Annotations, d.origins)
	}
	p.report.origins = map[snapshot.Key]string{}
	if p.isPlanStep {
		return
	}
	for _, t := range p.targets {
		if t.ownsSidecar() && p.Destination.has(t.applied) && p.originsText(t) != "" {
			p.report.origins[t.applied.Key()] = p.originsAfter(&draft{target: t, clients: t.clients, sidecar: *t.applied})
		}
	}
}

// withOrigins does not modify the annotations, which can belong to the mesh.
func withOrigins(annotations map[string]string, text string) map[string]string {
	if text == "" {
		return annotations
	}
	out := map[string]string{}
	maps.Copy(out, annotations)
	out[snapshot.OriginsAnnotation] = text
	return out
}

// Origins returns the annotation for a Sidecar whose hosts do not change, or "" to leave it as it is.
func (c Comments) Origins(key snapshot.Key) string { return c.report.origins[key] }

// Origins returns the annotation that the Sidecar gets with its new hosts, or "" to leave it as it is.
func (p *Proposal) Origins() string { return p.origins }
