package render

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// A chart that no release refers to has no known namespace. Charts that were put into one namespace would have their
// policies apply to each other's workloads, so each gets its own, unless the input shows where it belongs.

// installedNamespace returns the namespace that an installer specifies for a chart, or "".
func (r *run) installedNamespace(e *entry) string {
	for _, installer := range r.out.Summary.Installers {
		if namespace := installer.namespaces[e.path.Key()]; namespace != "" {
			return namespace
		}
	}
	return ""
}

// knownNamespace also keeps a chart where it was in the base revision, because a new guess is not a change.
func (r *run) knownNamespace(e *entry) string {
	if r.Base == nil {
		return r.installedNamespace(e)
	}
	return cmp.Or(r.installedNamespace(e), r.Base.chartNamespaces[e.key], r.namespaceBeforeMove(e))
}

// namespaceBeforeMove returns the namespace of the base's chart with the same name, if its directory no longer exists.
func (r *run) namespaceBeforeMove(e *entry) string {
	for _, name := range slices.Sorted(maps.Keys(r.Base.unusedValues)) {
		if old := r.Base.unusedValues[name]; e.path.At(old.entry.key).IsMissing() {
			if metadata, err := helm.ReadMetadata(e.path); err == nil && metadata.Name == old.installations[0].ref.Name {
				return r.Base.chartNamespaces[old.entry.key]
			}
		}
	}
	return ""
}

// chartNamespace returns the namespace in which to render an unreferenced chart.
func (r *run) chartNamespace(e *entry) string {
	isOtherChart := func(other *entry) bool { return other.kind == chartEntry && other != e }
	if namespace := cmp.Or(e.namespace, r.knownNamespace(e)); namespace != "" {
		return namespace
	}
	if r.Namespace != "default" || !slices.ContainsFunc(r.entries, isOtherChart) || declaresControllers(e.path) {
		return r.Namespace
	}
	return cmp.Or(namespaceName.FindString(strings.Join(splitWords(strings.ToLower(e.path.Base())), "-")), r.Namespace)
}

// hostReference matches a name that is followed by a namespace, or that stands alone as a value or in a URL.
var hostReference = textscan.MustCompile(`(?m)([a-z0-9-]+)\.([a-z0-9-]+)\.svc\b|` +
	`(?:host: +["']?|name: +["']?|- +["']?|://)([a-z0-9-]+)(?:[:/"',}\s]|$)`)

// referrer is a root with the Services and Gateways that it defines and those that it mentions.
type referrer struct {
	*entry
	docs      []source.Document
	defined   map[string]bool
	mentioned map[string]string // the namespace by name; empty for a short name in the root's own namespace
	current   string            // the namespace of its resources that specify none
	isChart   bool              // it is an unreferenced chart
}

func (r *run) newReferrer(e *entry) *referrer {
	out := &referrer{entry: e, defined: map[string]bool{}, mentioned: map[string]string{}, current: r.Namespace}
	if e.own == nil {
		out.docs = e.documents("apiVersion")
	} else if out.docs = e.own.docs; len(e.own.installations) == 1 && e.own.installations[0].optional {
		out.isChart, out.current = true, e.own.installations[0].Namespace
	}
	for _, doc := range out.docs {
		namespace := cmp.Or(doc.Namespace, out.current)
		if namespace == out.current && (doc.Kind == "Service" || doc.Kind == "Gateway") {
			out.defined[doc.Name] = true
		}
		if weightOf(&doc) == 0 {
			continue
		}
		for _, match := range hostReference.FindAllStringSubmatch(string(doc.Text), -1) {
			if match[1] != "" {
				out.mentioned[match[1]] = match[2]
			} else if namespace == out.current && out.mentioned[match[3]] == "" {
				out.mentioned[match[3]] = ""
			} else if out.mentioned[match[3]] == "" && weightOf(&doc) == weightRoute {
				out.mentioned[match[3]] = namespace
			}
		}
	}
	return out
}

// locate returns the namespace in which a expects one of b's resources. It is empty for a's own namespace.
func (a *referrer) locate(b *referrer) (namespace string, found bool) {
	for name := range b.defined {
		if at, ok := a.mentioned[name]; ok && !a.defined[name] && (!found || at > namespace) {
			namespace, found = at, true
		}
	}
	return namespace, found
}

// placeCharts renders an unreferenced chart again if references to or from its Services and Gateways show its namespace.
func (r *run) placeCharts(ctx context.Context, roots []*entry) error {
	isMovable := func(e *entry) bool {
		return e.kind == chartEntry && !e.named && len(e.own.docs) > 0 && len(e.own.installations) == 1 && e.own.installations[0].optional
	}
	if !slices.ContainsFunc(roots, isMovable) {
		return nil
	}
	var placed, pending []*referrer
	for _, e := range roots {
		at := r.newReferrer(e)
		if isMovable(e) && r.knownNamespace(e) == "" && at.current != "istio-system" && len(e.controllers) == 0 && r.Namespace == "default" {
			pending = append(pending, at)
		} else {
			placed = append(placed, at)
		}
	}
	for len(pending) > 0 {
		next, namespace := nextPlacement(placed, pending)
		chart := pending[next]
		if namespace != chart.current {
			chart.namespace, chart.current = namespace, namespace
			if err := r.renderEntry(ctx, chart.entry); err != nil {
				return err
			}
		}
		placed, pending = append(placed, chart), slices.Delete(pending, next, next+1)
	}
	r.out.Summary.chartNamespaces = map[string]string{}
	for _, at := range placed {
		if at.isChart {
			r.out.Summary.chartNamespaces[at.key] = at.current
		}
	}
	return nil
}

// nextPlacement returns a pending chart and its namespace. Without evidence, the first chart stays where it is.
func nextPlacement(placed, pending []*referrer) (index int, namespace string) {
	for i, chart := range pending {
		for _, other := range slices.Concat(placed, pending) {
			at, found := other.locate(chart)
			if at != "" {
				return i, at
			}
			if back, refers := chart.locate(other); (found || refers && back == "") && slices.Contains(placed, other) {
				return i, other.current
			}
		}
	}
	return 0, pending[0].current
}
