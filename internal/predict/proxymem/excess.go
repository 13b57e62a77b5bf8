package proxymem

import (
	"fmt"
	"math"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Excess describes a proxy that needs more memory than its limit.
type Excess struct {
	// CannotStart is set if start-up exceeds the limit by more than the model's error, whatever the assumed settings really are.
	CannotStart bool
	Field       string // of the pod; empty if the limit is set elsewhere
	Cause, Fix  string // sentences without a final period
}

// runtimeBytes is the memory for the agent, Istio's metrics and moderate traffic. Istio's performance page reports
// about 60 MB for a sidecar at 1,000 requests per second, of which this model explains 16 MiB.
const runtimeBytes = 40 << 20

// MayExceed reports whether Check can find an excess for a proxy with this estimate.
func MayExceed(m result.ProxyMemory) bool {
	return m.LimitBytes > 0 && m.PeakBytes+runtimeBytes > m.LimitBytes
}

// Exceeds reports whether Check finds an excess for a proxy with this estimate.
func Exceeds(estimate result.ProxyMemory, c *Counts, s Settings) bool {
	return MayExceed(estimate) && MayExceed(Estimate(leastDemanding(c, s)))
}

// leastDemanding resolves what is unknown in the proxy's favor. An assumed number of workers counts as one.
func leastDemanding(c *Counts, s Settings) (*Counts, Settings) {
	if s.WorkersAssumed {
		s.Workers = 1
	}
	// A very large filter chain may contain plain text, such as a JWKS, which takes less memory than rules of its size.
	const maxChainKB = 8
	c = new(*c)
	c[ListenerKB] = min(c[ListenerKB], maxChainKB*c[FilterChain])
	return c, s
}

// Check returns nil if the proxy's peak, its agent and moderate traffic fit its limit.
func Check(p *mesh.Proxy, c *Counts, s Settings) *Excess {
	likely := Estimate(c, s)
	c, s = leastDemanding(c, s)
	least := Estimate(c, s)
	if !MayExceed(least) {
		return nil
	}
	e := &Excess{CannotStart: !least.LimitAssumed && float64(least.StartBytes) > (1+Error)*float64(s.Limit)}
	need := fmt.Sprintf("%s to start, and up to %s after a mesh-wide change", textui.Memory(least.StartBytes), textui.Memory(least.PeakBytes))
	var source string
	e.Field, source = limitSource(p, s)
	largest, byWorkers := largestCause(c, s)
	e.Cause = fmt.Sprintf("Envoy needs at least %s, but %s limits it to %s. Beyond the %s of an empty Envoy, the largest part is for %s",
		need, source, textui.Memory(s.Limit), textui.Memory(StartBytes(&Counts{Process: 1}, Settings{})), largest)
	if least.PeakBytes <= s.Limit {
		e.Cause = fmt.Sprintf("Envoy needs at least %s, and %s limits it to %s. That leaves %s for the Istio agent, metrics and traffic, "+
			"which need about %s at 1,000 requests per second",
			need, source, textui.Memory(s.Limit), textui.Memory(s.Limit-least.PeakBytes), textui.Memory(runtimeBytes))
	}
	e.Fix = raiseLimit(likely.PeakBytes, runtimeBytes)
	const wrongUnit = 16 << 10 // no one intends a limit of up to this many bytes
	switch {
	case s.Limit <= wrongUnit:
		e.Cause = fmt.Sprintf("Envoy needs at least %s, but %s limits it to %s", need, source, textui.Count(int(s.Limit), "byte", "bytes"))
		e.Fix = "Write mebibytes with the suffix Mi, as in 512Mi. Kubernetes reads 512 as bytes, and 512m as thousandths of a byte"
	case byWorkers && StartBytes(c, Settings{Workers: assumedWorkers, Stats: s.Stats}) <= s.Limit:
		e.Fix += `, or use fewer workers with the pod annotation proxy.istio.io/config: "concurrency: 2"`
	case p.Kind == mesh.SidecarProxy && least.StartBytes > 2*StartBytes(&Counts{Process: 1}, s):
		e.Fix += ", or import fewer hosts with a Sidecar (kubectl mesh-audit suggest)"
	}
	return e
}

// raiseLimit suggests a limit that leaves half again, or at least the reserve, for the agent, metrics and traffic.
func raiseLimit(peak, reserve int64) string {
	const step = 32 << 20
	return fmt.Sprintf("Raise the limit to %dMi", int64(math.Ceil(float64(peak+max(peak/2, reserve))/step))*step>>20)
}

func limitSource(p *mesh.Proxy, s Settings) (field, text string) {
	const annotation = "sidecar.istio.io/proxyMemoryLimit"
	switch {
	case s.limitOrigin == snapshot.LimitAssumed:
		return "", "Istio's default (assumed)"
	case s.limitOrigin == snapshot.LimitFromValues:
		return "", "istiod's Helm value global.proxy.resources"
	case s.limitOrigin == limitFromRange:
		return "", "the namespace's LimitRange"
	case p.Pod.Annotations[annotation] != "" && p.Kind == mesh.SidecarProxy:
		return "metadata.annotations[" + annotation + "]", "the annotation " + annotation
	}
	return "spec.containers[istio-proxy].resources.limits.memory", "the istio-proxy container"
}

// largestCause names the part of the configuration, or the setting, that takes the most memory.
func largestCause(c *Counts, s Settings) (text string, byWorkers bool) {
	lua := StartBytes(&Counts{LuaScript: c[LuaScript], LuaKB: c[LuaKB]}, s)
	if 2*lua > StartBytes(c, s) && s.Workers > assumedWorkers {
		return fmt.Sprintf("Lua scripts, which each of %d worker threads loads %s (%s)",
			s.Workers, textui.Count(int(c[LuaScript]), "time", "times"), textui.Memory(lua)), true
	}
	few := s
	few.Workers = min(s.Workers, assumedWorkers)
	most := StartBytes(c, s) - StartBytes(c, few)
	text, byWorkers = textui.Count(s.Workers, "worker thread", "worker threads"), true
	for _, part := range []struct {
		units     []Unit // the first one is named
		one, many string
	}{
		{[]Unit{Cluster, UpstreamTLS}, "cluster", "clusters"},
		{[]Unit{Endpoint}, "endpoint", "endpoints"},
		{[]Unit{FilterChain, Listener, ListenerKB, HTTPChain, DownstreamTLS}, "filter chain", "filter chains"},
		{[]Unit{Route, Regex}, "route", "routes"},
		{[]Unit{LuaScript, LuaKB}, "copy of a Lua script", "copies of Lua scripts"},
	} {
		var only Counts
		for _, unit := range part.units {
			only[unit] = c[unit]
		}
		if bytes := StartBytes(&only, few); bytes > most {
			most, text, byWorkers = bytes, textui.Count(int(c[part.units[0]]), part.one, part.many), false
		}
	}
	return text + " (" + textui.Memory(most) + ")", byWorkers
}
