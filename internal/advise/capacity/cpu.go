package capacity

import "github.com/mesh-audit/mesh-audit/audit/result"

// pushCost estimates the CPU seconds of a full push to all of the pod's proxies, once from their clusters and once from their bytes.
//
// Both are linear fits (r² 0.92 and 0.89) to the CPU time of istiod 1.31 in /proc, with 50, 150 and 300 connections on the
// unscoped, scoped and wide meshes of conformance/measurements.md. Each sample is the mean of two full pushes, caused by creating
// and deleting a mesh-wide PeerAuthentication. Another process shared the two cores, so samples varied by up to 40%.
// No test repeats the experiment.
func (l *podLoad) pushCost() (byNames, byBytes float64) {
	return l.connections * (0.0014 + 0.000015*l.names), l.connections * 0.0091 * l.bytes / mega
}

// push is what such a push takes on a pod with the settings.
func (l *podLoad) push(s *result.Settings) result.FullPush {
	a, b := l.pushCost()
	p := result.FullPush{CPU: [2]float64{min(a, b), max(a, b)}}
	processors := float64(s.Processors.Value)
	if s.CPU.Value > 0 { // the quota is not rounded
		processors = min(processors, float64(s.CPU.Value)/1000)
	}
	for i := range p.CPU {
		p.Seconds[i] = p.CPU[i] / processors
	}
	return p
}
