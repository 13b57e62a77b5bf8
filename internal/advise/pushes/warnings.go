package pushes

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
)

// Warnings returns the limits of the savings, and the reasons to doubt them.
func (w *Workload) Warnings() []string {
	if w.earlier == nil {
		return w.doubts()
	}
	period := "The end of the log differs from the rest, so the push savings refer only to its last " + Duration(w.period.Seconds) + "."
	return append([]string{period}, w.doubts()...)
}

// Duration formats the length of a period.
func Duration(seconds float64) string {
	const minute, hour = 60, 3600
	switch {
	case seconds >= 3*hour:
		return textui.Count(int(math.Round(seconds/hour)), "hour", "hours")
	case seconds >= 3*minute:
		return textui.Count(int(math.Round(seconds/minute)), "minute", "minutes")
	}
	return textui.Count(int(math.Round(seconds)), "second", "seconds")
}

func (w *Workload) doubts() []string {
	const shortLog = 30 // seconds
	warnings := append([]string{}, w.log.Warnings...)
	warnf := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	if w.period.Seconds < shortLog {
		warnf("The log covers less than %d seconds, so the rates might not be typical. To record more, use kubectl logs -f. %s",
			shortLog, pushlog.TailHint)
	}
	if 2*w.shared > w.pushes && !w.hasDebugLines {
		scope := "push"
		if w.isLegacy {
			scope = "fullpush"
		}
		warnf("The ranking is uncertain, because most pushes had several causes. "+
			"For exact counts, run istioctl admin log --level %s:debug, and record the log again.", scope)
	}
	if slices.ContainsFunc(w.rows, w.lacksAmbientSizes) {
		warnf("The traffic of ambient mode's workloads is missing: the log does not have its sizes, as before Istio 1.31, " +
			"and the input has no ztunnel to estimate them from.")
	}
	if w.current == nil {
		return warnings
	}
	if len(w.revisions) > 1 {
		warnf("The log does not identify one istiod revision, so the sizes include the proxies of all %d. To choose one, specify --revision.",
			len(w.revisions))
	}
	return append(warnings, w.mismatches()...)
}

func (w *Workload) lacksAmbientSizes(r *row) bool {
	return slices.ContainsFunc(r.weights, func(part weighted) bool {
		return part.effect.isAmbient && part.weight > 0 && w.prices.bytes(part.effect) == 0
	})
}

// mismatches returns the signs that the input is not the mesh of the log.
func (w *Workload) mismatches() (warnings []string) {
	warnf := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	const mismatch = "The input might not be the mesh of this log, so the sizes can be wrong."
	const fewServices = 10 // manifests often omit the Services of Kubernetes and Istio themselves
	missing, named := w.missingNames()
	logged, known := w.log.Services, w.current.Audit.Mesh.Services
	switch {
	case len(missing) > 1 && 2*len(missing) > named:
		warnf("%s It lacks %d of the %d resources and workloads in the log: %s.", mismatch, len(missing), named, textui.Examples(missing, 3))
	case logged > 0 && max(logged, known) > 2*min(logged, known)+fewServices:
		warnf("%s istiod has %s, but the input has %s.", mismatch, textui.Count(logged, "service", "services"), textui.Number(known))
	}
	if len(w.views) == 1 && len(w.log.Pushes) > 0 && w.isLegacy == w.rules().EndpointsKind {
		format := "1.31 or later"
		if w.isLegacy {
			format = "1.30 or earlier"
		}
		warnf("The log is from Istio %s, but the sizes follow the rules of Istio %s. Specify --istio-version.", format, w.views[0].Version)
	}
	if w.proxies > w.meshProxies+w.meshProxies/5 {
		warnf("The log shows %s, but the input has only %s. The sizes of the causes are too low.",
			textui.Count(w.proxies, "proxy", "proxies"), textui.Number(w.meshProxies))
	}
	measured, estimated := float64(w.BytesPerSecond()), w.estimate()
	if measured > 2*estimated || estimated > 2*measured+2 {
		warnf("The causes add up to %s/s, but the log shows %s/s. Check that the input is the mesh of this log. "+
			"An overloaded istiod also merges pushes, and then sends less than estimated.",
			textui.Bytes(int64(estimated)), textui.Bytes(int64(measured)))
	}
	return warnings
}

// missingNames returns the log's resources and Envoy workloads that the mesh lacks, and the number of all.
// Short-lived ones are missing from the right mesh too, so merged resources count once, and new pods do not count.
func (c *catalog) missingNames() (missing []string, named int) {
	isInMesh := map[string]bool{}
	for _, cause := range c.causes {
		if cause.isSearched {
			isInMesh[cause.name()] = len(cause.merged) == 0
		}
	}
	for proxy, found := range c.clients.byProxy {
		if proxy.IsEnvoy && (len(proxy.Connections) == 0 || found.reason == reconnection) {
			isInMesh["workload "+found.workload.String()] = found.isInMesh
		}
	}
	missing = slices.DeleteFunc(slices.Sorted(maps.Keys(isInMesh)), func(name string) bool { return isInMesh[name] })
	return missing, len(isInMesh)
}
