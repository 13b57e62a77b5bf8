package capacity

import "github.com/mesh-audit/mesh-audit/audit/result"

// pushCost is the CPU time in seconds of one push of everything to everybody on
// the pod, by the two fits to what was measured, which hold equally well
// (conformance/measurements.md): by cluster names, and by bytes.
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
