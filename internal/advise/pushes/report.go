package pushes

import (
	"cmp"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// KindReport is the kind of a Report.
const KindReport = "PushReport"

// FewLines is the number of log lines below which the rate of a cause is uncertain.
const FewLines = 5

// Report ranks the causes of istiod's pushes.
type Report struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	// These fields describe the complete log.
	Period
	// The log's last minutes, if they differ clearly from the rest.
	Recent *Period `json:"recent,omitempty"`
	// The rest of the log; set together with "recent".
	Earlier *Period `json:"earlier,omitempty"`
	// True if no mesh was read. Only logged sizes are then reported, and only for the proxies of the log's istiod pods.
	WithoutMesh bool `json:"withoutMesh,omitempty"`
	// The Istio version whose rules the sizes follow.
	IstioVersion string              `json:"istioVersion,omitempty"`
	Warnings     []string            `json:"warnings"`
	Gaps         []result.Gap        `json:"gaps"`
	Diagnostics  []result.Diagnostic `json:"diagnostics,omitempty"`
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// Present returns the period that describes istiod's current load.
func (r *Report) Present() *Period { return cmp.Or(r.Recent, &r.Period) }

// Period ranks the causes in a part of the log.
type Period struct {
	// The time that the log covers in this period.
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
	// The sizes in the log, summed over its istiod pods.
	Logged Logged `json:"logged"`
	// Largest first. Without a mesh, most frequent first.
	Causes []Cause `json:"causes"`
}

// Logged are the bytes that istiod logged. It does not log pushes of only endpoints.
type Logged struct {
	PushedBytes    int64 `json:"pushedBytes"`    // Envoy configuration, because of changes
	RequestedBytes int64 `json:"requestedBytes"` // mostly because proxies connected
	AmbientBytes   int64 `json:"ambientBytes"`   // workloads and policies of ambient mode, because of changes
}

// Connections describes a group of proxies that connected.
type Connections struct {
	// True if the pods had been connected before. Otherwise, the log shows one connection of each, as for a new pod.
	Reconnecting bool `json:"reconnecting"`
	Pods         int  `json:"pods"` // number of different pods
	// True if the pods reconnect no more often than istiod's maximum connection age requires.
	Scheduled bool `json:"scheduled,omitempty"`
	// Their namespaces, largest traffic first.
	Namespaces []string `json:"namespaces"`
	// Their workloads as "namespace/name", largest traffic first. If the mesh lacks one, its name is derived from the pod's.
	Workloads []string `json:"workloads"`
}

// Cause is a resource whose changes make istiod push, or another source of traffic.
type Cause struct {
	Name string `json:"name"` // such as "Service shop/cart" or "Reconnections in namespace shop"
	// Omitted if the cause is not a resource. It has no name if several missing resources are merged.
	Object result.Ref `json:"object,omitzero"`
	// All routes that istiod merges with the object and logs under one name. Any of them can have changed.
	MergedRoutes []result.Ref `json:"mergedRoutes,omitempty"`
	// Set if the cause is proxies that connect.
	Connections *Connections `json:"connections,omitempty"`
	Headless    bool         `json:"headless,omitempty"`
	// Number of merged resources that are not in the mesh. Each is priced like a new resource in its namespace.
	Missing int `json:"missing,omitempty"`
	// Number of changes in the period, averaged over the istiod pods.
	Changes   float64 `json:"changes"`
	PerMinute float64 `json:"perMinute"`
	// Number of log lines that name the cause, averaged over the istiod pods.
	Lines int `json:"lines"`
	// True if the rate is estimated from fewer than 5 lines.
	Uncertain bool `json:"uncertain,omitempty"`
	// True if mesh-audit cannot predict the size of this cause's pushes.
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

	load float64 // bytes per second, or the rate times a nominal size if there is no mesh
}

// Report ranks the causes. after is the mesh with the manifests of --on, or nil.
func (w *Workload) Report(after *audit.Computation) *Report {
	r := &Report{APIVersion: result.APIVersion, Kind: KindReport, WithoutMesh: w.current == nil, Warnings: w.doubts(), Gaps: []result.Gap{}}
	if w.current != nil {
		r.Gaps = w.current.Audit.Gaps
	}
	if len(w.views) > 0 {
		r.IstioVersion = w.views[0].Version.String()
	}
	var later *prices
	if after != nil {
		later = w.pricesIn(after)
	}
	r.Period = *cmp.Or(w.whole, w).rank(later)
	if w.earlier != nil {
		r.Recent = w.rank(later)
		r.Earlier = w.earlier.rank(later)
	}
	return r
}

func (w *Workload) rank(later *prices) *Period {
	pods, total, sent := w.period.PodSeconds/w.period.Seconds, w.estimate(), w.period.Sent
	p := &Period{
		Seconds: rounded(w.period.Seconds, 1), Pushes: int(math.Round(float64(w.pushes) / pods)), IstiodPods: int(math.Round(pods)),
		Proxies: w.proxies, BytesPerSecond: w.BytesPerSecond(), Measured: w.isMeasured(), EstimatedBytesPerSecond: int64(total),
		SharedFraction: rounded(float64(w.shared)/float64(max(1, w.pushes)), 2), HasDebugLines: w.hasDebugLines,
		Logged: Logged{PushedBytes: sent.Pushed, RequestedBytes: sent.Requested, AmbientBytes: sent.Ambient}, Causes: []Cause{},
	}
	if later != nil {
		p.AfterBytesPerSecond = new(p.BytesPerSecond - w.scaled(w.prices) + w.scaled(later))
	}
	for _, r := range w.rows {
		rate, main := w.rate(w.prices, anyEffect, r), r.mainEffect(w.prices)
		lacksPrice := main.basis != logged && w.current == nil || main.isAmbient && rate == 0
		cause := Cause{
			Name: r.name(), Object: r.object, MergedRoutes: r.routes, Connections: r.connections, Headless: main.headless,
			Unpriced: main.basis == unpriced || lacksPrice,
			Changes:  rounded(r.changes/pods, 1), PerMinute: rounded(60*r.changes/w.period.PodSeconds, 2),
			Lines: int(math.Round(float64(r.lines) / pods)), Proxies: w.prices.predictedCost(main).Proxies,
			BytesPerSecond: int64(rate), Why: cmp.Or(r.why, main.why),
		}
		cause.Uncertain = r.isEstimated && cause.Lines < FewLines
		if main.isAmbient && lacksPrice {
			cause.Why = ambientChanges
		}
		switch {
		case w.current != nil:
			cause.Share = rounded(rate/max(1, total), 4)
			cause.Missing = len(r.merged)
			cause.load = rate
		case r.connections != nil:
			cause.load = nominalResend * cause.PerMinute
		default:
			cause.load = main.nominalSize() * cause.PerMinute
		}
		if r.changes > 0 {
			cause.EachBytes = int64(math.Round(rate * w.period.PodSeconds / r.changes))
		}
		if later != nil {
			cause.AfterBytesPerSecond = new(int64(w.rate(later, anyEffect, r)))
		}
		p.Causes = append(p.Causes, cause)
	}
	slices.SortFunc(p.Causes, func(a, b Cause) int {
		byRate := cmp.Or(cmp.Compare(b.Changes, a.Changes), cmp.Compare(a.Name, b.Name))
		if w.current == nil {
			return byRate
		}
		return cmp.Or(cmp.Compare(b.BytesPerSecond, a.BytesPerSecond), byRate)
	})
	return p
}

func rounded(x float64, decimals int) float64 {
	return math.Round(x*math.Pow10(decimals)) / math.Pow10(decimals)
}
