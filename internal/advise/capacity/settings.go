package capacity

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// What Istio's chart sets (manifests/charts/istio-control/istio-discovery/values.yaml,
// the same from 1.24 to 1.32). It sets no limits.
const (
	chartReplicas    = 1
	chartMemory      = 2048 * mebi // requested
	chartSurge       = "100%"
	chartUnavailable = "25%"
)

// unknownProcessors is what the measured istiod had.
const unknownProcessors = 2

// pod is what decides how much one istiod pod can bear.
type pod struct {
	nodeGrowth float64 // the multiple of the known nodes that a what-if scenario has; 0 for no change

	env     map[string]string // values that are known
	from    map[string]bool   // variables that are set from the container's limits, as the chart does
	limits  corev1.ResourceList
	asked   corev1.ResourceList // requests
	node    *snapshot.Node      // the smallest on which it may run; nil: none is known
	version mesh.Version

	limitFrom map[corev1.ResourceName]string // where a limit is written, if not in its container
	ranges    []ranged                       // that hold for it
	pending   string                         // why no node takes it; empty: one may
	taking    []*snapshot.Node               // nodes on which it may run
	apart     string                         // the label of nodes by which its pods never run together; empty: none
	placed    int                            // pods that have a node where others wait for one; allOf: none waits
	limitTypo string                         // limits.memory as it is written, where it cannot be meant; empty: it can
}

func podOf(i *snapshot.Istiod, version mesh.Version, snap *snapshot.Snapshot) *pod {
	does := mesh.BehavioursOf(version)
	p := &pod{env: map[string]string{}, from: map[string]bool{"GOMEMLIMIT": !does.OwnMemoryGoal, "GOMAXPROCS": !does.OwnProcessors}, limitFrom: map[corev1.ResourceName]string{}, placed: allOf, version: version}
	if i != nil {
		clear(p.from)
		p.resources(i, snap.Ranges)
		for _, e := range i.Env {
			if e.From == "" {
				p.env[e.Name] = e.Value
			}
			p.from[e.Name] = e.From != ""
		}
	}
	for name, value := range snap.Overrides.Env {
		p.env[name] = value
	}
	spec := &corev1.PodSpec{}
	if i != nil {
		spec, p.apart, p.placed = &i.Pod, apart(i), placed(i, snap.Pods)
	}
	p.pending = p.place(spec, snap.Nodes)
	return p
}

func (p *pod) settings() result.Settings {
	s := result.Settings{Memory: p.memory(), MemoryGoal: p.memoryGoal(), GC: p.gcPercent(), CPU: p.cpu(), Processors: p.processors()}
	s.PushThrottle = p.throttle("PILOT_PUSH_THROTTLE", s.Processors)
	s.RequestsLimit = p.streams(s.Processors)
	return s
}

func (p *pod) memory() result.Figure {
	limit, asked := p.limits.Memory().Value(), p.asked.Memory().Value()
	switch {
	case p.limitTypo != "":
		return result.Figure{Value: limit, From: result.Presumed,
			Text: fmt.Sprintf("limits.memory %s is less than 1 MiB and is treated as %dMi", p.limitTypo, limit/mebi)}
	case limit > 0 && p.node != nil && p.node.Memory < limit:
		return result.Figure{Value: p.node.Memory, From: result.Given,
			Text: fmt.Sprintf("%s is %d MiB, but node %s has less memory", p.limitOf(corev1.ResourceMemory), limit/mebi, p.node.Name)}
	case limit > 0:
		return result.Figure{Value: limit, From: result.Given, Text: p.limitOf(corev1.ResourceMemory)}
	case p.node != nil:
		return result.Figure{Value: p.node.Memory, From: result.Presumed, Text: "istiod has no memory limit, so it can use all memory of " +
			"the smallest node, " + p.node.Name}
	case asked > 0:
		return result.Figure{Value: asked, From: result.Presumed, Text: "istiod's memory request, because no memory limit or node " +
			"size is known"}
	}
	return result.Figure{Value: chartMemory, From: result.Presumed, Text: "the Helm chart's default memory request, " +
		"because no memory limit or node size is known"}
}

func (p *pod) cpu() result.Figure {
	limit := p.limits.Cpu().MilliValue()
	switch {
	case limit > 0:
		return result.Figure{Value: limit, From: result.Given, Text: "limits.cpu"}
	case p.node != nil && p.node.CPU > 0:
		return result.Figure{Value: p.node.CPU, From: result.Given, Text: "istiod has no CPU limit, so it can use all CPUs of node " +
			p.node.Name}
	}
	return result.Figure{From: result.Presumed, Text: "istiod has no CPU limit, and the node size is unknown"}
}

// throttle is the value of a variable that follows GOMAXPROCS where it is not
// set (CP-1, CP-2; pilot/pkg/features/tuning.go).
func (p *pod) throttle(variable string, processors result.Figure) result.Figure {
	if n, err := strconv.Atoi(p.env[variable]); err == nil && n > 0 && n < math.MaxInt32 {
		return result.Figure{Value: int64(n), From: result.Given, Text: variable}
	}
	from := result.Published
	if processors.From == result.Presumed {
		from = result.Presumed
	}
	return result.Figure{Value: byProcessors(processors.Value), From: from, Text: "istiod's default of 15 + 5 × GOMAXPROCS, at most 100"}
}

// streams is the same for the one that may be a fraction.
func (p *pod) streams(processors result.Figure) result.Figure {
	const variable = "PILOT_MAX_REQUESTS_PER_SECOND"
	n, err := strconv.ParseFloat(p.env[variable], 64)
	if whole := math.Round(n); err == nil && n > 0 && n < math.MaxInt32 && whole != n {
		return result.Figure{Value: int64(max(whole, 1)), From: result.Given, Text: variable + "=" + p.env[variable]}
	}
	return p.throttle(variable, processors)
}

func byProcessors(n int64) int64 { return min(15+5*n, 100) }

// limited is the pod with other limits, and no more requests than these; 0: as they are.
func (p *pod) limited(cpu, memory int64) *pod {
	out := *p
	out.limits, out.asked, out.limitFrom = cloned(p.limits), cloned(p.asked), maps.Clone(p.limitFrom)
	limit := func(name corev1.ResourceName, to *resource.Quantity) {
		if to.IsZero() {
			return
		}
		out.limits[name] = *to
		delete(out.limitFrom, name)
		if asked := out.asked[name]; asked.Cmp(*to) > 0 {
			out.asked[name] = *to
		}
	}
	limit(corev1.ResourceCPU, resource.NewMilliQuantity(cpu, resource.DecimalSI))
	limit(corev1.ResourceMemory, resource.NewQuantity(memory, resource.BinarySI))
	if memory > 0 {
		out.limitTypo = ""
	}
	return &out
}

// replicas is how many pods there are: those of the Deployment, in the bounds of its
// autoscaler.
func (e *istiod) replicas() result.Figure {
	if e.found == nil {
		return result.Figure{Value: chartReplicas, From: result.Presumed, Text: "Helm chart default, because the input has no istiod " +
			"Deployment"}
	}
	out := result.Figure{Value: int64(e.found.Replicas), From: result.Given, Text: "spec.replicas"}
	if out.Value == 1 {
		out.Text += " (default 1)"
	}
	if s := e.scaler; s != nil && len(e.rivals) == 0 {
		switch least, most := int64(s.Least), int64(s.Most); {
		case out.Value == 0: // it does not start the first
		case out.Value < least:
			out.Value, out.Text = least, "autoscaler minimum"
		case out.Value > most:
			out.Value, out.Text = most, "autoscaler maximum"
		}
		out.Text += fmt.Sprintf("; %s %s: %d to %d", s.Kind, s.Name, s.Least, s.Most)
	}
	if out.Value == 0 {
		return result.Figure{Value: 1, From: result.Presumed, Text: "istiod runs 1 pod, although its Deployment sets spec.replicas to 0"}
	}
	run, why := e.pod.running(int(out.Value))
	if why != "" {
		out.Value, out.Text, e.Pending = int64(run), out.Text+"; "+why, why
	}
	return out
}

// deploymentOf is the istiod that an audit's control plane was read from; nil: none.
func deploymentOf(snap *snapshot.Snapshot, ref result.Ref) *snapshot.Istiod {
	i := slices.IndexFunc(snap.Istiods, func(i snapshot.Istiod) bool { return i.Namespace == ref.Namespace && i.Name == ref.Name })
	if i < 0 {
		return nil
	}
	return &snap.Istiods[i]
}

// strategy is how a rolling update replaces the pods.
func (e *istiod) strategy() (surge, unavailable string) {
	switch {
	case e.found == nil:
		return chartSurge, chartUnavailable
	case e.found.MaxSurge == "":
		return "25%", "25%" // Kubernetes' defaults
	}
	return e.found.MaxSurge, e.found.MaxUnavailable
}
