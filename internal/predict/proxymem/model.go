// Package proxymem estimates the memory that Envoy and ztunnel need for their configuration. The Envoy model is linear in
// counts of Envoy objects. Its coefficients are fitted to the measurements in testdata; see "make proxy-memory".
package proxymem

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// Error is the largest relative error of the start-up estimate.
const Error = 0.1

// Unit is something that takes memory.
type Unit int

// The units of the model.
const (
	Process Unit = iota
	Cluster
	UpstreamTLS
	Endpoint
	Listener
	ListenerKB  // mostly authorization rules and HTTP filters
	FilterChain // has no cost beyond its size
	HTTPChain
	DownstreamTLS
	Route
	Regex
	LuaScript // has a Lua state on each worker and on the main thread
	LuaKB
	RouteLuaScript // the part of LuaScript that is in route configurations, which a mesh-wide change does not replace
	RouteLuaKB
	UnpricedFilter // has an unknown cost

	Units // the number of units
)

// Counts has the number of each unit.
type Counts [Units]float64

// Add adds other counts.
func (c *Counts) Add(other *Counts) {
	for unit, n := range other {
		c[unit] += n
	}
}

// Cost is the memory of one unit, in bytes.
type Cost struct {
	Fixed     float64
	PerWorker float64
	Stats     float64 // if all statistics are included
}

// Model has the cost of each unit.
type Model [Units]Cost

// Bytes returns the memory of the counts. stats is the share of Envoy's statistics that are included, from 0 to 1.
func (m *Model) Bytes(c *Counts, workers int, stats float64) int64 {
	var sum float64
	for unit, cost := range m {
		sum += c[unit] * (cost.Fixed + cost.PerWorker*float64(workers) + cost.Stats*stats)
	}
	return int64(sum)
}

// Types are the xDS types that the model counts.
var Types = [...]string{"lds", "rds", "cds", "eds"}

// Count counts the resources of one xDS type.
func Count(xdsType string, resources []*result.Resource) (c Counts) {
	var objects result.EnvoyObjects
	endpoints := 0
	for _, r := range resources {
		objects.Add(r.Objects)
		endpoints += r.Endpoints
		c[LuaKB] += float64(r.Objects.LuaBytes) / 1024
	}
	c[Endpoint], c[UpstreamTLS] = float64(endpoints), float64(objects.TLSContexts)
	c[Route], c[Regex] = float64(objects.Routes), float64(objects.Regexes)
	c[LuaScript] = float64(objects.LuaScripts)
	c[UnpricedFilter] = float64(objects.UnpricedFilters)
	switch xdsType {
	case "cds":
		c[Cluster] = float64(len(resources))
	case "rds":
		c[RouteLuaScript] = c[LuaScript]
		c[RouteLuaKB] = c[LuaKB]
	case "lds":
		for _, listener := range resources {
			c.addListener(listener)
		}
	}
	return c
}

// waypointListenerWeight is the memory of a waypoint's main listener, relative to a sidecar's listener of the same size.
// It is fitted to the first five measurements in testdata/waypoints.jsonl.
const waypointListenerWeight = 0.6

func (c *Counts) addListener(r *result.Resource) {
	c[Listener]++
	kilobytes := float64(max(0, r.Bytes-int64(r.Objects.LuaBytes))) / 1024
	if r.Name == envoy.MainInternal {
		kilobytes *= waypointListenerWeight
	}
	c[ListenerKB] += kilobytes
	c[FilterChain] += float64(len(r.Parts))
	for i := range r.Parts {
		chain := &r.Parts[i]
		if !slices.ContainsFunc(chain.To, func(to string) bool { return !strings.HasPrefix(to, "cluster ") }) {
			continue
		}
		c[HTTPChain]++
		if chain.Match != nil && (strings.HasPrefix(*chain.Match, "sni:") || strings.HasSuffix(*chain.Match, "transport:tls")) {
			c[DownstreamTLS]++
		}
	}
}

// CountProxy counts a proxy's whole configuration, which can be given in several parts.
func CountProxy(parts ...*result.Resources) Counts {
	total := Counts{Process: 1}
	for _, part := range parts {
		for _, xdsType := range Types {
			total.Add(new(Count(xdsType, *part.Of(xdsType))))
		}
	}
	return total
}

// Estimate returns the memory of a proxy that has the counts.
func Estimate(c *Counts, s Settings) result.ProxyMemory {
	start := startModel.Bytes(c, s.Workers, s.Stats)
	replaced := *c
	replaced[LuaScript] -= c[RouteLuaScript]
	replaced[LuaKB] -= c[RouteLuaKB]
	return result.ProxyMemory{
		StartBytes: start, PeakBytes: start + replacementModel.Bytes(&replaced, s.Workers, s.Stats),
		Workers: s.Workers, WorkersAssumed: s.WorkersAssumed, LimitBytes: s.Limit, LimitAssumed: s.LimitAssumed(),
		UnpricedFilters:  c[UnpricedFilter] > 0,
		ExtraWorkerBytes: start - startModel.Bytes(c, min(s.Workers, assumedWorkers), s.Stats),
	}
}

// StartBytes returns the start-up memory that the counts add to a proxy.
func StartBytes(c *Counts, s Settings) int64 { return startModel.Bytes(c, s.Workers, s.Stats) }
