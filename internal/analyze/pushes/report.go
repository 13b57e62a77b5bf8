package pushes

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// KindReport is the kind of a Report.
const KindReport = "PushReport"

// FewLines is the number of log lines below which the rate of a cause is uncertain.
const FewLines = 5

// Report ranks the causes of istiod's pushes.
type Report struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	// The time that the log covers.
	Seconds float64 `json:"seconds"`
	// Number of pushes in that time, averaged over the istiod pods.
	Pushes int `json:"pushes"`
	// Mean number of istiod pods that the log covers at the same time.
	IstiodPods int `json:"istiodPods"`
	// Number of proxies that the rates apply to.
	Proxies int `json:"proxies"`
	// The traffic of all istiod pods: the logged sizes, plus the estimate for pushes of only endpoints, which istiod does not log.
	BytesPerSecond int64 `json:"bytesPerSecond"`
	// False if the log has no sizes, so that bytesPerSecond is the estimate.
	Measured bool `json:"measured"`
	// The sum of all causes, from their rates and predicted sizes.
	EstimatedBytesPerSecond int64 `json:"estimatedBytesPerSecond"`
	// With --on, the traffic that the same changes would cause after the manifests are applied.
	AfterBytesPerSecond *int64 `json:"afterBytesPerSecond,omitempty"`
	// The fraction of the pushes that had several causes, of which istiod logs only one.
	SharedFraction float64 `json:"sharedFraction"`
	// True if the log has debug lines, which list every change except those of only endpoints.
	HasDebugLines bool `json:"hasDebugLines"`
	// Largest first.
	Causes      []Cause             `json:"causes"`
	Warnings    []string            `json:"warnings"`
	Gaps        []result.Gap        `json:"gaps"`
	Diagnostics []result.Diagnostic `json:"diagnostics,omitempty"`
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
}

// Cause is a resource whose changes make istiod push, or another source of traffic.
type Cause struct {
	Name string `json:"name"` // such as "Service shop/cart" or "Connecting proxies"
	// Omitted if the cause is not a resource. It has no name if several missing resources are merged.
	Object   result.Ref `json:"object,omitzero"`
	Headless bool       `json:"headless,omitempty"`
	// Number of merged resources that are not in the mesh. Each is priced like a new resource in its namespace.
	Missing int `json:"missing,omitempty"`
	// Number of changes in the log's period, averaged over the istiod pods.
	Changes   float64 `json:"changes"`
	PerMinute float64 `json:"perMinute"`
	// Number of log lines that name the cause, averaged over the istiod pods.
	Lines int `json:"lines"`
	// True if the rate is estimated from fewer than 5 lines.
	Uncertain bool `json:"uncertain,omitempty"`
	// True if mesh-audit cannot predict the pushes of this kind of resource.
	Unpriced bool `json:"unpriced,omitempty"`
	Proxies  int  `json:"proxies"` // number of proxies that receive a push
	// Mean traffic of one change, summed over the proxies.
	EachBytes      int64 `json:"eachBytes"`
	BytesPerSecond int64 `json:"bytesPerSecond"`
	// With --on, the traffic after the manifests are applied.
	AfterBytesPerSecond *int64 `json:"afterBytesPerSecond,omitempty"`
	// The fraction of estimatedBytesPerSecond.
	Share float64 `json:"share"`
	Why   string  `json:"why"`
}

// Report ranks the causes. after is the mesh with the manifests of --on, or nil.
func (w *Workload) Report(after *audit.Computation) *Report {
	pods := w.coverage.PodSeconds / w.coverage.Seconds
	r := &Report{
		APIVersion: result.APIVersion, Kind: KindReport, Seconds: rounded(w.coverage.Seconds, 1),
		Pushes: int(math.Round(float64(w.pushes) / pods)), IstiodPods: int(math.Round(pods)), Proxies: w.proxies,
		BytesPerSecond: w.BytesPerSecond(), Measured: w.isMeasured(), EstimatedBytesPerSecond: int64(w.prices.total),
		SharedFraction: rounded(float64(w.shared)/float64(max(1, w.pushes)), 2), HasDebugLines: w.hasDebugLines,
		Causes: []Cause{}, Warnings: w.Warnings(), Gaps: w.current.Audit.Gaps,
	}
	var later *prices
	if after != nil {
		later = w.pricesIn(after)
		r.AfterBytesPerSecond = new(w.scaled(later))
	}
	for _, c := range w.causes {
		rate := w.rate(c, w.prices)
		main := c.mainEffect(w.prices)
		cause := Cause{
			Name: c.name(), Object: c.object, Headless: main.headless, Missing: len(c.missing), Unpriced: main.basis == unpriced,
			Changes: rounded(c.changes/pods, 1), PerMinute: rounded(60*c.changes/w.coverage.PodSeconds, 2),
			Lines: int(math.Round(float64(c.lines) / pods)), Proxies: w.prices.of(main).Proxies,
			BytesPerSecond: int64(rate), Share: rounded(rate/max(1, w.prices.total), 4), Why: main.why,
		}
		cause.Uncertain = c.isEstimated && cause.Lines < FewLines
		if c.changes > 0 {
			cause.EachBytes = int64(math.Round(rate * w.coverage.PodSeconds / c.changes))
		}
		if later != nil {
			cause.AfterBytesPerSecond = new(int64(w.rate(c, later)))
		}
		r.Causes = append(r.Causes, cause)
	}
	slices.SortFunc(r.Causes, func(a, b Cause) int {
		return cmp.Or(cmp.Compare(b.BytesPerSecond, a.BytesPerSecond), cmp.Compare(b.Changes, a.Changes), cmp.Compare(a.Name, b.Name))
	})
	return r
}

func rounded(x float64, decimals int) float64 {
	return math.Round(x*math.Pow10(decimals)) / math.Pow10(decimals)
}

// Warnings returns the reasons to doubt the result.
func (w *Workload) Warnings() []string {
	const shortLog = 30 // seconds
	warnings := append([]string{}, w.log.Warnings...)
	warnf := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	if w.coverage.Seconds < shortLog {
		warnf("The log covers less than %d seconds, so the rates might not be typical. To record more, use kubectl logs -f.", shortLog)
	}
	if 2*w.shared > w.pushes && !w.hasDebugLines {
		scope := "push"
		if w.isLegacy {
			scope = "fullpush"
		}
		warnf("The ranking is uncertain, because most pushes had several causes. "+
			"For exact counts, run istioctl admin log --level %s:debug, and record the log again.", scope)
	}
	if len(w.revisions) > 1 {
		warnf("The log does not identify one istiod revision, so the sizes include the proxies of all %d. To choose one, specify --revision.",
			len(w.revisions))
	}
	if w.proxies > w.meshProxies+w.meshProxies/5 {
		warnf("The log shows %s, but the input has only %s. The sizes of the causes are too low.",
			textui.Count(w.proxies, "proxy", "proxies"), textui.Number(w.meshProxies))
	}
	logged, estimated := float64(w.BytesPerSecond()), w.prices.total
	if logged > 2*estimated || estimated > 2*logged+2 {
		warnf("The causes add up to %s/s, but the log shows %s/s. Check that the input is the mesh of this log. "+
			"An overloaded istiod also merges pushes, and then sends less than estimated.",
			textui.Bytes(int64(estimated)), textui.Bytes(int64(logged)))
	}
	return warnings
}
