package dataplane

import "slices"

// pickerPath is the gRPC method that Envoy's ext_proc filter calls (envoy/service/ext_proc/v3/external_processor.proto).
const pickerPath = "/envoy.service.ext_proc.v3.ExternalProcessor/Process"

type pickerCall struct {
	gateway *Pod
	picker  *Callout
}

// requiredPickers returns the endpoint pickers without which a pod's proxy rejects the requests to a pool.
func (n *Network) requiredPickers(pod *Pod) (pickers []*Callout) {
	for _, pool := range n.Callouts().Pools(pod.proxy) {
		if pool.Picker != nil && pool.Picker.filter != nil {
			pickers = append(pickers, pool.Picker)
		}
	}
	return pickers
}

// failedPickerCall returns a gateway's request to a picker if it fails at every endpoint, and otherwise nil.
// failCallouts handles a missing cluster.
func (n *Network) failedPickerCall(gateway *Pod, picker *Callout) *Path {
	key := pickerCall{gateway, picker}
	if path, isKnown := n.pickerCalls[key]; isKnown {
		return path
	}
	n.pickerCalls[key] = nil
	if !n.HasClusterFor(gateway, picker) {
		return nil
	}
	r := picker.Request()
	r.Path = pickerPath
	r.Source = gateway.Source()
	r.Source.External = false
	paths, err := n.traceOnce(r)
	if err == nil && !slices.ContainsFunc(paths, func(p Path) bool { return !p.Outcome.Failed() }) {
		n.pickerCalls[key] = Worst(paths)
	}
	return n.pickerCalls[key]
}

// provenPickerFailure is like failedPickerCall, but returns nil if missing input can explain the failure.
func (n *Network) provenPickerFailure(gateway *Pod, picker *Callout) *Path {
	path := n.failedPickerCall(gateway, picker)
	if path == nil || n.Doubt(path).Text != "" {
		return nil
	}
	return path
}

// matchedPicker returns the required picker that an Envoy step calls, with the index of its filter, or nil.
func (n *Network) matchedPicker(pod *Pod, step *Step) (picker *Callout, index int) {
	for _, c := range n.requiredPickers(pod) {
		for i := range step.Envoy.Steps {
			if c.isPickerAt(step.Envoy, i) {
				return c, i
			}
		}
	}
	return nil, 0
}

// askPicker ends an Envoy step whose route needs an endpoint picker that cannot respond.
func (n *Network) askPicker(f *Flow, step *Step) {
	picker, index := n.matchedPicker(f.At, step)
	if picker == nil {
		return
	}
	if path := n.provenPickerFailure(f.At, picker); path != nil {
		step.Callout = picker
		step.Check = path
		failure := Outcome{Outcome: picker.filter.failure, Reason: CalloutFailed}
		step.endAt(index, "rejects the request because the call to the endpoint picker fails", failure)
	}
}

// inspectPickers adds the pickers that cannot respond to a pod's proxy.
func (n *Network) inspectPickers(pod *Pod, fp *Fingerprint) {
	for _, picker := range n.requiredPickers(pod) {
		if n.provenPickerFailure(pod, picker) != nil {
			fp.addText(string(CalloutFailed), picker.Cluster) // inspectEnvoy adds only the name for a missing cluster
		}
	}
}

// AssumedPicker returns the picker that a step calls, if that picker responds only with something that the input lacks.
func (n *Network) AssumedPicker(step *Step) (*Callout, Doubt) {
	if step.Envoy == nil {
		return nil, Doubt{}
	}
	gateway := step.Flow.At
	own := n.In(gateway.Cluster)
	picker, _ := own.matchedPicker(gateway, step)
	if picker == nil || step.Callout != nil || own.failedPickerCall(gateway, picker) == nil {
		return nil, Doubt{}
	}
	return picker, own.Doubt(own.failedPickerCall(gateway, picker))
}

// FailsAtPicker reports whether a gateway rejects the request because the pool's endpoint picker is unreachable.
func (p *Path) FailsAtPicker() bool {
	callout := p.Last().Callout
	return callout != nil && callout.IsPicker
}
