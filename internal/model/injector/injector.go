// Package injector predicts whether Istio's sidecar injector accepts a pod, and how it starts the proxy.
// The rules are those of Istio's pkg/kube/inject. Tests in conformance compare them with the injector itself.
package injector

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Rejection is an annotation that makes the injector reject a pod. Its webhook fails closed, so the pod is not created.
type Rejection struct {
	Annotation string
	Problem    string // a sentence without a final period
	By         string // "the sidecar injector" or "the API server"
}

const traffic = "traffic.sidecar.istio.io/"

var checks = map[string]func(string) error{
	"sidecar.istio.io/interceptionMode":                     interceptionMode,
	"status.sidecar.istio.io/port":                          port,
	"readiness.status.sidecar.istio.io/initialDelaySeconds": count,
	"readiness.status.sidecar.istio.io/periodSeconds":       count,
	"readiness.status.sidecar.istio.io/failureThreshold":    count,
	"prometheus.istio.io/merge-metrics":                     boolean,

	traffic + "includeOutboundIPRanges": orWildcard(ranges),
	traffic + "excludeOutboundIPRanges": ranges,
	traffic + "includeInboundPorts":     orWildcard(ports),
	traffic + "excludeInboundPorts":     ports,
	traffic + "excludeOutboundPorts":    ports,

	// Before the injector validated these, it failed on them while decoding its own output.
	"sidecar.istio.io/proxyCPU":         quantity,
	"sidecar.istio.io/proxyCPULimit":    quantity,
	"sidecar.istio.io/proxyMemory":      quantity,
	"sidecar.istio.io/proxyMemoryLimit": quantity,
}

var interfaceAnnotations = []string{traffic + "excludeInterfaces", traffic + "kubevirtInterfaces", "istio.io/reroute-virtual-interfaces"}

// volumeAnnotations are not validated, but the sidecar template fails if it cannot iterate over their JSON.
var volumeAnnotations = []string{"sidecar.istio.io/userVolume", "sidecar.istio.io/userVolumeMount"}

// Check returns the first annotation, by name, that the injector of a control plane rejects, or nil.
func Check(view *mesh.View, annotations map[string]string) *Rejection {
	for _, name := range slices.Sorted(maps.Keys(annotations)) {
		var err error
		switch value := annotations[name]; {
		case checks[name] != nil:
			err = checks[name](value)
		case name == "proxy.istio.io/config":
			err = view.CheckProxyConfig(value)
		case view.Behaviours.InterfaceNamesChecked && slices.Contains(interfaceAnnotations, name):
			err = interfaces(value)
		case slices.Contains(volumeAnnotations, name) && usesSidecarTemplate(annotations):
			err = jsonCollection(value)
		}
		if err != nil {
			return &Rejection{name, err.Error(), "the sidecar injector"}
		}
	}
	return nil
}

// Rejects reports whether an annotation's value is invalid for every control plane.
func Rejects(annotation, value string) bool {
	return checks[annotation] != nil && checks[annotation](value) != nil
}

// InvalidResources returns an annotation that is negative, or requests more for the proxy than another one allows, or nil.
// The injector accepts such a pod, and the API server then rejects it.
func InvalidResources(annotations map[string]string) *Rejection {
	for _, name := range []string{"sidecar.istio.io/proxyCPU", "sidecar.istio.io/proxyMemory"} {
		request, requestErr := resource.ParseQuantity(annotations[name])
		limit, limitErr := resource.ParseQuantity(annotations[name+"Limit"])
		switch {
		case request.Sign() < 0:
			return &Rejection{name, "the proxy's request of " + annotations[name] + " is negative", "the API server"}
		case limit.Sign() < 0:
			return &Rejection{name + "Limit", "the proxy's limit of " + annotations[name+"Limit"] + " is negative", "the API server"}
		case requestErr == nil && limitErr == nil && request.Cmp(limit) > 0:
			problem := fmt.Sprintf("the proxy's request of %s exceeds its limit of %s", annotations[name], annotations[name+"Limit"])
			return &Rejection{name, problem, "the API server"}
		}
	}
	return nil
}

// Injected reports whether the injector processes the pod of a proxy. Other proxies are part of their pod's template.
func Injected(p *mesh.Proxy) bool {
	return p.Kind != mesh.WaypointProxy && !injection.OptsOut(p.Pod.Labels, p.Pod.Annotations) && !p.Pod.HostNetwork
}

// StartsFirst reports whether a sidecar starts before the pod's init containers, as a native sidecar does.
// If istiod decides by the version of Kubernetes, that version is assumed to support native sidecars.
func StartsFirst(snap *snapshot.Snapshot, p *mesh.Proxy) bool {
	if p.Pod.Proxy.Native || p.Pod.Annotations["sidecar.istio.io/status"] != "" {
		return p.Pod.Proxy.Native
	}
	if native, err := strconv.ParseBool(p.Pod.Annotations["sidecar.istio.io/nativeSidecar"]); err == nil {
		return native
	}
	const flag = "ENABLE_NATIVE_SIDECARS"
	setting, overridden := snap.Overrides.Env[flag]
	for i := 0; !overridden && p.View.Istiod != nil && i < len(p.View.Istiod.Env); i++ {
		if variable := p.View.Istiod.Env[i]; variable.Name == flag {
			setting = variable.Value
		}
	}
	if native, err := strconv.ParseBool(setting); err == nil {
		return native
	}
	return p.View.Behaviours.NativeSidecars
}

func usesSidecarTemplate(annotations map[string]string) bool {
	names, set := annotations["inject.istio.io/templates"]
	return !set || slices.Contains(strings.Split(strings.ReplaceAll(names, " ", ""), ","), "sidecar")
}

func jsonCollection(text string) error {
	var value any
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		return fmt.Errorf("the value is not valid JSON: %w", err)
	}
	switch value.(type) {
	case nil, map[string]any, []any:
		return nil
	}
	return errors.New("the value is not a JSON object or array")
}

func interceptionMode(mode string) error {
	if mode != "REDIRECT" && mode != "TPROXY" && mode != "NONE" {
		return fmt.Errorf("%q is not REDIRECT, TPROXY or NONE", mode)
	}
	return nil
}

func port(text string) error {
	if _, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16); err != nil {
		return fmt.Errorf("%q is not a port number", text)
	}
	return nil
}

func count(text string) error {
	if _, err := strconv.ParseUint(text, 10, 32); err != nil {
		return fmt.Errorf("%q is not a whole number", text)
	}
	return nil
}

func boolean(text string) error {
	if _, err := strconv.ParseBool(text); err != nil {
		return fmt.Errorf("%q is not true or false", text)
	}
	return nil
}

func quantity(text string) error {
	if _, err := resource.ParseQuantity(text); err != nil {
		return fmt.Errorf("%q is not a quantity such as 100m or 128Mi", text)
	}
	return nil
}

func ports(list string) error { return each(strings.TrimSpace(list), port) }

func ranges(list string) error {
	return each(list, func(cidr string) error {
		_, err := netip.ParsePrefix(cidr)
		switch {
		case err == nil:
			return nil
		case cidr != strings.TrimSpace(cidr):
			return errors.New("the list of CIDR ranges must not contain spaces")
		}
		return fmt.Errorf("%q is not a CIDR range such as 192.0.2.1/32", cidr)
	})
}

// interfaceName allows the 15 characters that Linux does.
var interfaceName = regexp.MustCompile(`^[a-zA-Z][-.\w]{0,14}$`)

func interfaces(list string) error {
	return each(list, func(name string) error {
		if !interfaceName.MatchString(strings.TrimSpace(name)) {
			return fmt.Errorf("%q is not a network interface name", name)
		}
		return nil
	})
}

func each(list string, check func(string) error) error {
	if list == "" {
		return nil
	}
	for item := range strings.SplitSeq(list, ",") {
		if err := check(item); err != nil {
			return err
		}
	}
	return nil
}

func orWildcard(check func(string) error) func(string) error {
	return func(value string) error {
		if value == "*" {
			return nil
		}
		return check(value)
	}
}
