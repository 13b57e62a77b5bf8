package diff

import (
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// endpointObjects are what the endpoints of the change's services are made
// from: their EndpointSlices; where those are assumed, the workloads whose pods
// the service selects; WorkloadEntries of the service's namespace likewise.
func (c *comparer) endpointObjects(_ *pairView, f *found) []object {
	return c.endpointsByService.all(c.serviceEvidence(nil, f), c.endpointObjectsOf)
}

func (c *comparer) endpointObjectsOf(service object) []object {
	assumed := c.inputs.completed[service]
	out := slices.Clone(c.makers().slices[service])
	for _, o := range c.makers().others[service.namespace] {
		isWorkload := effect.IsWorkload(o.kind)
		if o.kind == "WorkloadEntry" || assumed == isWorkload && (!isWorkload || c.selects(service, o)) {
			out = append(out, o)
		}
	}
	return append(out, service)
}

// endpointMakers are the changed inputs that endpoints are made from.
type endpointMakers struct {
	slices map[object][]object // by the Service
	others map[string][]object // WorkloadEntries, Pods and workloads by namespace
}

func (c *comparer) makers() *endpointMakers {
	if c.inputs.makers != nil {
		return c.inputs.makers
	}
	m := &endpointMakers{map[object][]object{}, map[string][]object{}}
	for o, i := range c.inputs.byObject {
		switch {
		case o.kind == "EndpointSlice" || o.kind == "Endpoints":
			service := c.sliceOf(&c.out.Inputs[i])
			m.slices[service] = append(m.slices[service], o)
		case o.kind == "WorkloadEntry" || o.kind == "Pod" || effect.IsWorkload(o.kind):
			m.others[o.namespace] = append(m.others[o.namespace], o)
		}
	}
	c.inputs.makers = m
	return m
}

// selection is what a Service's selector and a workload's pods are known by.
type selection struct {
	Spec     struct{ Selector map[string]string }
	Template struct{ Labels map[string]string }
}

// selections are those of an object on the sides that tell its content.
func (c *comparer) selections(o object) []selection {
	if known, ok := c.inputs.selections[o]; ok {
		return known
	}
	var out []selection
	for _, s := range []*side{c.base, c.head} {
		var one selection
		if is := s.object(o); is != nil && len(is.Content) > 0 && json.Unmarshal(is.Content, &one) == nil {
			out = append(out, one)
		}
	}
	c.inputs.selections[o] = out
	return out
}

// selects reports whether a Service selects the pods of a workload on either
// side; where one of them does not tell, that is possible.
func (c *comparer) selects(service, workload object) bool {
	selectors, templates := c.selections(service), c.selections(workload)
	if len(selectors) == 0 || len(templates) == 0 {
		return true
	}
	for _, s := range selectors {
		for _, t := range templates {
			if len(s.Spec.Selector) > 0 && labels.ValidatedSetSelector(s.Spec.Selector).Matches(labels.Set(t.Template.Labels)) {
				return true
			}
		}
	}
	return false
}

// sliceOf is the Service that a changed EndpointSlice belongs to.
func (c *comparer) sliceOf(in *result.Input) object {
	if o := objectOf(in.Ref()); o.kind == "Endpoints" {
		o.kind = "Service"
		return o
	}
	for _, s := range []*side{c.head, c.base} {
		if slice := s.object(objectOf(in.Ref())); slice != nil {
			return objectOf(slice.Owner)
		}
	}
	return object{}
}
