package dataplane

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// targetFilter evaluates the keep and drop relabelings of a monitor's endpoint.
// See https://prometheus.io/docs/prometheus/latest/configuration/configuration/#relabel_config.
type targetFilter struct {
	rules []filterRule
	// isPartial is true if other relabelings might also drop a target, or change its path.
	isPartial bool
}

type filterRule struct {
	snapshot.Relabeling
	pattern *regexp.Regexp
}

const discoveredPrefix = "__meta_kubernetes_"

func newTargetFilter(t *snapshot.CallerTarget) targetFilter {
	f := targetFilter{isPartial: t.Filtered && len(t.Relabelings) == 0}
	for _, r := range t.Relabelings {
		if r.Action == "labeldrop" || r.Action == "labelkeep" || strings.HasPrefix(r.TargetLabel, discoveredPrefix) {
			f.isPartial = true // the later rules see other labels than the input has
			break
		}
		pattern, err := regexp.Compile("^(?s:" + r.Regex + ")$")
		if err == nil && (r.Action == "keep" || r.Action == "drop") {
			f.rules = append(f.rules, filterRule{r, pattern})
		} else if r.Filters() || r.SetsPath() {
			f.isPartial = true
		}
	}
	return f
}

// targetFate is the result of a targetFilter. A greater value takes precedence.
type targetFate int

const (
	targetKept targetFate = iota
	targetUncertain
	targetUnannotated // dropped because an annotation is absent
	targetDropped
)

// apply decides about a pod, which was discovered through a Service unless that is nil.
func (f targetFilter) apply(pod *Pod, svc *Service) (fate targetFate) {
	if f.isPartial {
		fate = targetUncertain
	}
	for _, r := range f.rules {
		fate = max(fate, r.apply(pod, svc))
	}
	return fate
}

func (r filterRule) apply(pod *Pod, svc *Service) targetFate {
	var values []string
	dropped := targetDropped
	for _, name := range r.SourceLabels {
		value, isKnown := discoveredLabel(name, pod, svc)
		if !isKnown {
			return targetUncertain
		}
		if value == "" && strings.Contains(name, "_annotation") {
			dropped = targetUnannotated
		}
		values = append(values, value)
	}
	if r.pattern.MatchString(strings.Join(values, r.Separator)) == (r.Action == "drop") {
		return dropped
	}
	return targetKept
}

var (
	metadataLabel = regexp.MustCompile(`^` + discoveredPrefix + `(pod|service)_(label|annotation)(present)?_(.+)$`)
	// addedToPods matches the labels and annotations that controllers and the sidecar injector add to a pod's template.
	addedToPods   = regexp.MustCompile(`istio_io_|_hash$|^(statefulset|apps|batch|kubectl)_kubernetes_io_|^job_name$|^controller_uid$`)
	notInLabelKey = regexp.MustCompile(`\W`)
)

// discoveredLabel returns a label that Prometheus's Kubernetes discovery gives to a target.
func discoveredLabel(name string, pod *Pod, svc *Service) (value string, isKnown bool) {
	switch {
	case name == discoveredPrefix+"namespace":
		return pod.Namespace, true
	case name == discoveredPrefix+"service_name" && svc != nil:
		return svc.Name, true
	}
	parts := metadataLabel.FindStringSubmatch(name)
	if parts == nil {
		return "", false
	}
	isOfService, isAnnotation, testsPresence, key := parts[1] == "service", parts[2] == "annotation", parts[3] != "", parts[4]
	object := &pod.Meta
	isMergedMetrics := isAnnotation && pod.HasProxy() && strings.HasPrefix(key, "prometheus_io_")
	switch {
	case isOfService && (svc == nil || svc.Annotations[snapshot.AssumedAnnotation] != ""):
		return "", false
	case isOfService:
		object = &svc.Meta
	case !pod.ObservedReady() && (isMergedMetrics || addedToPods.MatchString(key)):
		return "", false
	}
	entries := object.Labels
	if isAnnotation {
		entries = object.DiscoveredAnnotations
	}
	var found []string
	for written, value := range entries {
		if notInLabelKey.ReplaceAllString(written, "_") == key {
			found = append(found, value)
		}
	}
	switch {
	case len(found) == 0:
		return "", entries != nil || !isAnnotation
	case testsPresence:
		return "true", true
	}
	return found[0], len(found) == 1 && found[0] != snapshot.OmittedValue
}

// classCertificate reports whether the scrape class of a monitor has a client certificate in every Prometheus that defines it.
// An empty name stands for the default class. isKnown is false if the input lacks a named class.
func (n *Network) classCertificate(name string) (hasCertificate, isKnown bool) {
	isUsed := func(class snapshot.ScrapeClass) bool { return class.Name == name || name == "" && class.Default }
	for i := range n.Mesh.Snapshot.Callers {
		c := &n.Mesh.Snapshot.Callers[i]
		at := slices.IndexFunc(c.ScrapeClasses, isUsed)
		switch {
		case at >= 0 && c.ScrapeClasses[at].HasCertificate:
			hasCertificate = true
		case at >= 0, name == "" && c.Kind == "Prometheus":
			return false, true
		}
	}
	return hasCertificate, hasCertificate || name == ""
}
