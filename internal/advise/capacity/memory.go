package capacity

import (
	"cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

const (
	mega = 1_000_000
	mebi = 1 << 20
)

// podLoad is what weighs on one istiod pod. Per connection: names of clusters,
// and bytes of config.
type podLoad struct {
	services, endpoints     float64
	undiscovered            float64 // pods outside discoverySelectors
	injectedPods, plainPods float64
	largestAssignment       float64 // bytes of a proxy's largest EDS resource
	connections             float64
	names, bytes            float64
	inFlight                float64 // connections that are pushed to at once
	extraInFlight           float64 // of more than the processors keep busy
	tls                     bool    // the clients are real proxies, which use TLS and list Envoy's extensions
	gcPercent               float64 // GOGC; 0: 100

	own   *result.Calibration // to pods of this mesh; nil: none
	times float64             // by which its pods were seen to use more; 0: 1

	unexplained float64 // the most bytes that a pod was seen to use above its predicted steady memory
}

// The range in which the formulas were compared with a real istiod (conformance/measurements.md).
const (
	measuredConnections = 9500
	measuredEndpoints   = 20_000
	measuredAssignment  = 1.7 * mega
)

func (l *podLoad) beyondMeasured() bool {
	return l.connections > measuredConnections || l.endpoints > measuredEndpoints || l.largestAssignment > measuredAssignment
}

// cached counts the endpoints and the undiscovered pods. istiod applies discoverySelectors after its informers have
// stored an object (Istio pkg/kube/kubetypes/types.go). The cost of such a pod was not measured; that of an endpoint includes its pod.
func (l *podLoad) cached() float64 { return l.endpoints + l.undiscovered }

// live is the heap in bytes that is in use after a garbage collection.
func (l *podLoad) live() float64 {
	perConnection := 0.030 + 0.00020*l.names
	if l.tls {
		perConnection += 0.08 + 0.075 // TLS, and the extension list that istiod keeps in Proxy.XdsNode
	}
	perService := 0.0058
	if l.connections > 0 {
		perService += 0.009 // istiod's cache of what it sends
	}
	return mega * (19 + perService*l.services + 0.0070*l.cached() + 0.0042*l.injectedPods + l.connections*perConnection)
}

// quiet is the resident memory in bytes soon after pushes, however many there were at
// once beyond what the processors keep busy.
func (l *podLoad) quiet() float64 { return l.withMeasured(l.predictedQuiet()) }

func (l *podLoad) predictedQuiet() float64 {
	return l.calibrated(mebi*(112+0.016*l.cached()+l.connections*(0.235+0.00037*l.names)+2.1*l.flying(0)) + l.encryption())
}

// peak is the resident memory in bytes while everybody is pushed to. The two fits cross where there
// are far more endpoints than were measured.
func (l *podLoad) peak() float64 {
	mebibytes := 126 + 0.0155*l.cached() + l.connections*(0.27+0.00042*l.names) + 2.9*l.flying(l.extraInFlight)
	return l.withMeasured(max(l.predictedQuiet(), l.calibrated(mebi*mebibytes+l.encryption())) + l.endpointPush())
}

// withMeasured raises a prediction to agree with the running pods. One sample cannot show whether their extra memory
// grows with the load or is constant, as cached Secrets are, so the larger result applies.
func (l *podLoad) withMeasured(predicted float64) float64 {
	return max(predicted*l.times, predicted+l.unexplained)
}

// endpointPush is the extra memory in bytes for a change of the largest Service. gRPC queues one message
// of any size for each connection, so the push throttle limits only the building of those messages.
func (l *podLoad) endpointPush() float64 {
	const buildFactor = 15   // in addition to the 2.9 of peak
	const queueFactor = 1.25 // repeated changes leave garbage beside the queued messages
	return l.transient(l.largestAssignment * (queueFactor*l.connections + buildFactor*l.concurrentPushes(l.extraInFlight)))
}

// transient scales a short allocation. A calibration is fitted to averages, which do not show it.
// A low GOGC was not measured with one, so it reduces nothing.
func (l *podLoad) transient(bytes float64) float64 {
	return bytes * max(1, (1+l.gcPercent/100)/2)
}

// calibrated is what was measured, collected under the pod's GOGC, as the user's own pods
// showed it to be.
func (l *podLoad) calibrated(memory float64) float64 {
	memory = l.collected(memory)
	if l.own != nil {
		memory = max(l.own.Sent.Base+l.own.Sent.Slope*memory, 0)
	}
	return memory
}

// filePages is the part of the memory that is not Go's: the binary.
const filePages = 91 * mebi

// collected is memory that was measured with GOGC=100 under another GOGC: until a
// garbage collection the heap grows by that part of what is live (go.dev/doc/gc-guide).
func (l *podLoad) collected(memory float64) float64 {
	return filePages + (memory-filePages)*(1+cmp.Or(l.gcPercent, 100)/100)/2
}

// flying is the config in MB that is being sent at once.
func (l *podLoad) flying(extra float64) float64 { return l.concurrentPushes(extra) * l.bytes / mega }

// concurrentPushes gives the pushes that wait for a CPU the weight that one measurement showed.
func (l *podLoad) concurrentPushes(extra float64) float64 {
	busy := min(l.connections, l.inFlight)
	waiting := min(l.connections-busy, extra)
	return busy + 0.4*waiting
}

// encryption is what TLS adds: the heap's part, and as much again until it is collected.
func (l *podLoad) encryption() float64 {
	if !l.tls {
		return 0
	}
	return 2 * 0.08 * mega * l.connections
}

// published is the line that was fitted to one large mesh, or to the user's own, in bytes.
func (l *podLoad) published() float64 {
	line := result.Coeffs{Base: 240 * mega, Slope: 400}
	if l.own != nil {
		line = l.own.Published
	}
	return line.Base + line.Slope*l.connections*l.endpoints
}
