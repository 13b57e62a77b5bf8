package diff

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var (
	declaredKind = regexp.MustCompile(`(?m)(?:^|[{,]\s*)"?kind"?:\s*["']?([^\s"',}]+)`)
	// meshData matches the ConfigMaps that Istio reads, and resources that embed a route or policy.
	meshData = regexp.MustCompile(`istio|\bmesh(Networks|Config)?"?:|ca\.crt|networking\.k8s\.io`)

	// inertKinds do not affect how requests are routed or authorized.
	inertKinds = []string{
		"ConfigMap", "Secret", "SealedSecret", "ExternalSecret", "PersistentVolumeClaim", "PodDisruptionBudget",
		"HorizontalPodAutoscaler", "ServiceMonitor", "PodMonitor", "PrometheusRule",
	}
)

// isInert reports a skipped document that cannot affect requests, whatever its content would be.
func isInert(d *result.Diagnostic) bool {
	kinds := declaredKind.FindAllStringSubmatch(d.Document, -1)
	return len(kinds) > 0 && !meshData.MatchString(d.Document) &&
		!slices.ContainsFunc(kinds, func(match []string) bool { return !slices.Contains(inertKinds, match[1]) })
}

// onlyRollsOut reports a workload change that replaces or scales pods, but keeps everything that routes and policies
// can select. A new image is the usual example.
func (c *comparer) onlyRollsOut(in *result.Input) bool {
	o := objectOf(in.Ref())
	if in.Change != "changed" || in.Unknown || !effect.IsWorkload(o.kind) || c.setsControlPlane(in) {
		return false
	}
	for _, s := range []*side{c.base, c.head} {
		if version := s.object(o); version == nil || len(version.Content) == 0 { // the changed fields are unknown
			return false
		}
	}
	return !slices.ContainsFunc(in.Fields, c.maySelect)
}

var releaseLabel = regexp.MustCompile(`^spec\.template\.metadata\.labels(?:\.|\[")([\w./-]*(?:version|chart))(?:"\])?$`)

// maySelect reports whether a skipped document could depend on a changed field of a workload.
func (c *comparer) maySelect(field result.FieldChange) bool {
	if label := releaseLabel.FindStringSubmatch(field.Path); label != nil {
		for document := range c.head.skipped {
			if strings.Contains(document, label[1]) || strings.Contains(document, "DestinationRule") {
				return true
			}
		}
		return false
	}
	switch {
	case strings.Contains(field.Path+field.Before+field.After, "istio"):
		return true
	case field.Path == "spec.replicas":
		return slices.Contains([]string{"", "0"}, field.Before) || slices.Contains([]string{"", "0"}, field.After)
	}
	return !strings.HasPrefix(field.Path, "metadata.") && !strings.HasPrefix(field.Path, "spec.template.metadata.annotations")
}

var tuningField = regexp.MustCompile(`^spec\.(http|rules)\[\d+\]\.(timeouts?|retries|retry|name)\b|` +
	`^metadata\.labels\["(helm\.sh/chart|app\.kubernetes\.io/version)"\]$`)

// onlyTunes reports an edit to a route's timeouts or retries, or to a chart's version labels. It keeps every request on its path.
func onlyTunes(in *result.Input) bool {
	return len(in.Fields) > 0 && !slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool { return !tuningField.MatchString(f.Path) })
}

var (
	servicePort = regexp.MustCompile(`^spec\.ports\[\d+\]$`)
	portNumber  = regexp.MustCompile(`\bport"?: ?(\d+)`)
	routeTarget = regexp.MustCompile(`\b(destination|mirror)"?:`)
	targetPort  = regexp.MustCompile(`\bnumber"?:`)
)

// onlyAddsUnusedPorts reports a Service that gains ports on which no skipped document depends.
// A route destination without a port depends on all of them, because it needs a Service with only one.
func (c *comparer) onlyAddsUnusedPorts(in *result.Input) bool {
	if in.Ref().Kind != "Service" || len(in.Fields) == 0 {
		return false
	}
	for _, field := range in.Fields {
		number := portNumber.FindStringSubmatch(field.After)
		if !servicePort.MatchString(field.Path) || field.Before != "" || number == nil {
			return false
		}
		for document := range c.head.skipped {
			omitsPort := len(routeTarget.FindAllString(document, -1)) > len(targetPort.FindAllString(document, -1))
			if strings.Contains(document, number[1]) || omitsPort && strings.Contains(document, in.Ref().Name) {
				return false
			}
		}
	}
	return true
}
