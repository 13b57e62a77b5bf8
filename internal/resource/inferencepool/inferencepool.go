// Package inferencepool defines the names and labels of the Service that istiod generates for an InferencePool
// (GWA-53; Istio pilot/pkg/config/kube/gateway/inferencepool_collection.go).
package inferencepool

import (
	"crypto/sha256"
	"fmt"
	"strconv"

	gw "sigs.k8s.io/gateway-api/apis/v1"
)

// The API group of the stable InferencePool, and its kind in a snapshot.
const (
	Group = "inference.networking.k8s.io"
	Kind  = "InferencePool." + Group
)

// FirstPort is the port of a pool's Service that routes use. It forwards to the first target port.
const FirstPort = 54321

const (
	poolLabel        = "istio.io/inferencepool-name"
	pickerLabel      = "istio.io/inferencepool-extension-service"
	pickerPortLabel  = "istio.io/inferencepool-extension-port"
	failureModeLabel = "istio.io/inferencepool-extension-failure-mode"
	semanticsLabel   = "internal.istio.io/service-semantics"
	semantics        = "inferencepool"
)

// Picker is the Service, in a pool's namespace, that chooses an endpoint for each request.
type Picker struct {
	Name      string
	Port      int
	FailsOpen bool
}

// IsComplete reports whether the picker has a name and a port.
func (p Picker) IsComplete() bool { return p.Name != "" && p.Port > 0 }

// ServiceName returns the name of a pool's Service.
func ServiceName(pool string) string {
	const maxLength = 63
	suffix := fmt.Sprintf("-ip-%.4x", sha256.Sum256([]byte(pool)))
	return pool[:min(len(pool), maxLength-len(suffix))] + suffix
}

// Labels returns the labels of a pool's Service.
func Labels(pool string, picker Picker) map[string]string {
	mode := "FailClose"
	if picker.FailsOpen {
		mode = "FailOpen"
	}
	return map[string]string{
		poolLabel: pool, pickerLabel: picker.Name, pickerPortLabel: strconv.Itoa(picker.Port),
		failureModeLabel: mode, semanticsLabel: semantics,
	}
}

// PoolOf returns the name of the pool that a Service with these labels was generated for, or "".
func PoolOf(labels map[string]string) string { return labels[poolLabel] }

// PickerOf returns the picker that the labels of a pool's Service name.
func PickerOf(labels map[string]string) Picker {
	port, _ := strconv.Atoi(labels[pickerPortLabel]) // 0 leaves the picker incomplete
	return Picker{Name: labels[pickerLabel], Port: port, FailsOpen: labels[failureModeLabel] == "FailOpen"}
}

// HasSemantics reports whether istiod builds a pool's clusters for a Service with these labels.
func HasSemantics(labels map[string]string) bool { return labels[semanticsLabel] == semantics }

// Reference identifies a pool.
type Reference struct{ Namespace, Name string }

// ReferencedBy returns the pools that a route names as backends, including those without weight or a ReferenceGrant.
func ReferencedBy(namespace string, route *gw.HTTPRouteSpec) (pools []Reference) {
	for i := range route.Rules {
		for j := range route.Rules[i].BackendRefs {
			backend := &route.Rules[i].BackendRefs[j]
			if backend.Group == nil || backend.Kind == nil || string(*backend.Kind)+"."+string(*backend.Group) != Kind {
				continue
			}
			pool := Reference{namespace, string(backend.Name)}
			if backend.Namespace != nil {
				pool.Namespace = string(*backend.Namespace)
			}
			pools = append(pools, pool)
		}
	}
	return pools
}
