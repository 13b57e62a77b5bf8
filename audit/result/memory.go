package result

import (
	"math"
)

// ProxyMemory is the estimated memory of an idle Envoy or ztunnel. It excludes the agent, Istio's metrics and traffic,
// so it is a lower bound for the container.
type ProxyMemory struct {
	StartBytes int64 `json:"startBytes"` // after start-up
	PeakBytes  int64 `json:"peakBytes"`  // after a change that replaces all clusters and listeners; for ztunnel, during start-up
	Workers    int   `json:"workers"`    // number of worker threads; 0 for ztunnel
	// The part of "startBytes" that the proxy would not need with Istio's default of two worker threads.
	ExtraWorkerBytes int64 `json:"extraWorkerBytes,omitempty"`
	// The container's memory limit; omitted if it has none, or if a snapshot does not record it.
	LimitBytes int64 `json:"limitBytes,omitempty"`
	// True if the number of workers depends on a node or an Istio installation that is not in the input.
	WorkersAssumed bool `json:"workersAssumed,omitempty"`
	// True if the limit is Istio's default, because the installation is not in the input.
	LimitAssumed bool `json:"limitAssumed,omitempty"`
	// True if the proxy may need more memory than its limit, which lint reports as MA4006.
	MayExceedLimit bool `json:"mayExceedLimit,omitempty"`
	// True for a ztunnel that represents every node, because the input has no Nodes.
	PerNode bool `json:"perNode,omitempty"`
	// For ztunnel, the number of ambient pods on its node. Pods without a node are spread evenly.
	LocalPods int32 `json:"localPods,omitempty"`
	// With --prometheus, the highest working set of the istio-proxy container in the last hour; omitted if it has no metrics.
	MeasuredBytes int64 `json:"measuredBytes,omitempty"`
	// True if the proxy runs code whose memory is unknown, such as a Wasm module. The estimate excludes that memory.
	UnpricedFilters bool `json:"unpricedFilters,omitempty"`
}

// EnvoyObjects counts the parts of an xDS resource that take much more memory than their size suggests.
type EnvoyObjects struct {
	TLSContexts, Routes, Regexes int32
	// LuaScripts counts a script once for each filter chain or route that has it. LuaBytes is the total size of these copies.
	LuaScripts, LuaBytes int32
	// UnpricedFilters run code that is not in the configuration, such as a Wasm module.
	UnpricedFilters int32
}

// Add adds the counts of another resource or part.
func (o *EnvoyObjects) Add(other EnvoyObjects) {
	o.TLSContexts += other.TLSContexts
	o.Routes += other.Routes
	o.Regexes += other.Regexes
	o.LuaScripts += other.LuaScripts
	o.LuaBytes = int32(min(int64(o.LuaBytes)+int64(other.LuaBytes), math.MaxInt32))
	o.UnpricedFilters += other.UnpricedFilters
}

// MemoryChange compares the start-up memory of proxies.
type MemoryChange struct {
	Total Growth `json:"total"` // summed over all proxies
	// The proxy whose memory grows by the largest percentage; omitted if none grows.
	MostPercent ProxyGrowth `json:"mostPercent,omitzero"`
	// The proxy whose memory grows by the most bytes; omitted if none grows.
	MostBytes ProxyGrowth `json:"mostBytes,omitzero"`
	// BaseIsAssumed is true if the base has only assumed proxies, so that a percentage of its total means nothing.
	BaseIsAssumed bool `json:"-"`
	// True if one side is a saved report without memory estimates.
	Unknown bool `json:"unknown,omitempty"`
	// Number of proxies that start to run a filter whose memory is unknown, such as a Wasm module.
	NewlyUnpriced int `json:"newlyUnpriced,omitempty"`
	// The totals for each kind of proxy; omitted without ambient mode.
	Ambient *AmbientChange `json:"ambient,omitempty"`
}

// AmbientChange compares the cost of each kind of proxy in a mesh that uses ambient mode before or after a change.
type AmbientChange struct {
	Sidecars  ProxyTotals `json:"sidecars"`
	Gateways  ProxyTotals `json:"gateways"`
	Waypoints ProxyTotals `json:"waypoints"`
	Ztunnels  ProxyTotals `json:"ztunnels"`
	// True if the number of nodes is unknown. All totals then include the ztunnel of only one node.
	PerNode bool `json:"perNode,omitempty"`
	// True if the totals exclude ztunnel, because its pods were not read.
	ZtunnelOmitted bool `json:"ztunnelOmitted,omitempty"`
}

// ProxyTotals are sums over all proxies of one kind.
type ProxyTotals struct {
	Proxies     Growth `json:"proxies"`
	MemoryBytes Growth `json:"memoryBytes"`
	Bytes       Growth `json:"bytes"` // configuration size
}

// ProxyGrowth is the start-up memory of one proxy before and after a change.
type ProxyGrowth struct {
	Workload string `json:"workload"` // as "namespace/name"
	Bytes    Growth `json:"bytes"`
	// AssumedFor is set for an assumed sidecar; see Proxy.
	AssumedFor string `json:"-"`
}
