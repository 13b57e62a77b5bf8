package capacity

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ranged is what a LimitRange says of containers or pods.
type ranged struct {
	name string
	corev1.LimitRangeItem
}

// resources takes the container's limits and requests, with what the namespace's
// LimitRanges set where it has none, and within those of the pod as a whole.
func (p *pod) resources(i *snapshot.Istiod, ranges []snapshot.Config[*corev1.LimitRangeSpec]) {
	p.limits, p.limitTypo = inMebibytes(i.Resources.Limits)
	p.asked, _ = inMebibytes(i.Resources.Requests)
	p.limits, p.asked = cloned(p.limits), cloned(p.asked)
	fill(p.asked, p.limits)
	for n := range ranges {
		r := &ranges[n]
		if r.Namespace != i.Namespace || r.Spec == nil {
			continue
		}
		for _, item := range r.Spec.Limits {
			p.ranges = append(p.ranges, ranged{r.Name, item})
			if item.Type != corev1.LimitTypeContainer {
				continue
			}
			// The API server's own defaults of a LimitRange come first (k8s.io/kubernetes
			// pkg/apis/core/v1/defaults.go), then its admission (limitranger).
			limits, asked := cloned(item.Default), cloned(item.DefaultRequest)
			fill(limits, item.Max)
			fill(asked, limits)
			fill(asked, item.Min)
			for _, name := range fill(p.limits, limits) {
				p.limitFrom[name] = "limits." + string(name) + " of LimitRange " + r.Name
			}
			fill(p.asked, asked)
		}
	}
	if whole := i.Pod.Resources; whole != nil {
		if most := whole.Limits.Memory(); !most.IsZero() && (p.limits.Memory().IsZero() || most.Cmp(*p.limits.Memory()) < 0) {
			p.limitFrom[corev1.ResourceMemory] = "pod-level limits.memory"
			p.limits[corev1.ResourceMemory] = *most
		}
		fill(p.limits, whole.Limits)
		maps.Copy(p.asked, whole.Requests)
	}
}

// allowed is how many such pods ResourceQuotas allow where no others run, and which allows the fewest
// (k8s.io/kubernetes pkg/quota/v1/evaluator/core/pods.go). A pod has to have what is bounded.
func (p *pod) allowed() (pods int, by string) {
	pods = allOf
	for _, r := range p.ranges {
		if r.Type != snapshot.LimitTypeQuota {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(r.Max)) {
			list, of := p.asked, strings.TrimPrefix(string(name), "requests.")
			if limited, found := strings.CutPrefix(of, "limits."); found {
				list, of = p.limits, limited
			}
			hard, each := r.Max[name], list[corev1.ResourceName(of)]
			most := allOf
			switch {
			case name == corev1.ResourcePods:
				most = int(min(hard.Value(), allOf))
			case of != "cpu" && of != "memory":
			case each.IsZero():
				most = 0
			default:
				most = int(min(hard.MilliValue()/each.MilliValue(), allOf))
			}
			if most < pods {
				pods, by = most, fmt.Sprintf("ResourceQuota %s (%s: %s)", r.name, name, &hard)
			}
		}
	}
	return pods, by
}

// limitOf says where a limit is written.
func (p *pod) limitOf(name corev1.ResourceName) string {
	return cmp.Or(p.limitFrom[name], "limits."+string(name))
}

// refused is why the API server takes no such pods: they request more than their limits, or a
// LimitRange forbids what they have (k8s.io/kubernetes plugin/pkg/admission/limitranger).
func (p *pod) refused() []string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(p.asked)) {
		asked, limit := p.asked[name], p.limits[name]
		if _, limited := p.limits[name]; limited && asked.Cmp(limit) > 0 {
			out = append(out, fmt.Sprintf("requests.%s (%s) exceeds %s (%s)", name, &asked, p.limitOf(name), &limit))
		}
	}
	for _, r := range p.ranges {
		if r.Type != corev1.LimitTypeContainer && r.Type != corev1.LimitTypePod {
			continue
		}
		for _, c := range []struct {
			field string
			of    corev1.ResourceList
			wrong func(asked, limit, bound float64) bool
		}{
			{"min", r.Min, func(asked, limit, bound float64) bool { return min(asked, limit) < bound }},
			{"max", r.Max, func(asked, limit, bound float64) bool { return max(asked, limit) > bound }},
			{"maxLimitRequestRatio", r.MaxLimitRequestRatio, func(asked, limit, bound float64) bool { return !(limit/asked <= bound) }},
		} {
			for _, name := range slices.Sorted(maps.Keys(c.of)) {
				bound, asked, limit := c.of[name], p.asked[name], p.limits[name]
				text, most := limit.String(), limit.AsApproximateFloat64()
				if _, limited := p.limits[name]; !limited {
					text, most = "none", math.Inf(1)
				}
				if c.wrong(asked.AsApproximateFloat64(), most, bound.AsApproximateFloat64()) {
					out = append(out, fmt.Sprintf("LimitRange %s sets %s.%s to %s per %s, "+
						"but istiod's requests.%s is %s and its %s is %s",
						r.name, c.field, name, &bound, strings.ToLower(string(r.Type)), name, &asked, p.limitOf(name), text))
				}
			}
		}
	}
	if most, quota := p.allowed(); most == 0 {
		out = append(out, quota+" allows no pods with these requests and limits")
	}
	for i := range out {
		out[i] = "The API server rejects the pods because " + out[i]
	}
	return out
}

func cloned(list corev1.ResourceList) corev1.ResourceList {
	out := corev1.ResourceList{}
	maps.Copy(out, list)
	return out
}

// fill sets what is missing, and returns that.
func fill(list, from corev1.ResourceList) []corev1.ResourceName {
	var missing []corev1.ResourceName
	for name, quantity := range from {
		if _, set := list[name]; !set {
			list[name], missing = quantity, append(missing, name)
		}
	}
	return missing
}

// inMebibytes has the memory that is meant where it is written with the unit of
// processors (1024m is 1.024 bytes) or with none; typo is the text of that.
func inMebibytes(list corev1.ResourceList) (out corev1.ResourceList, typo string) {
	memory := list.Memory()
	if memory.Sign() <= 0 || memory.Value() >= mebi {
		return list, ""
	}
	n := memory.MilliValue()
	if n%1000 == 0 && n/1000 >= leastWithoutUnit {
		n /= 1000
	}
	out = maps.Clone(list)
	out[corev1.ResourceMemory] = *resource.NewQuantity(n*mebi, resource.BinarySI)
	return out, memory.String()
}

// leastWithoutUnit tells 512, a number without its unit, from 2, which was 2000m.
const leastWithoutUnit = 32
