package snapshot

import "slices"

// CaptureDefault is a Helm value that is the mesh-wide default of a pod annotation (Istio's injection-template.yaml).
type CaptureDefault struct {
	Annotation string
	Value      string // its name in global.proxy
	Standard   string // the chart's default
}

const (
	capturePrefix        = "traffic.sidecar.istio.io/"
	captureDefaultPrefix = "mesh-audit/global.proxy."
)

// CaptureDefaults decide which connections a sidecar captures.
var CaptureDefaults = []CaptureDefault{
	{capturePrefix + "includeOutboundIPRanges", "includeIPRanges", "*"},
	{capturePrefix + "excludeOutboundIPRanges", "excludeIPRanges", ""},
	{capturePrefix + "includeOutboundPorts", "includeOutboundPorts", ""},
	{capturePrefix + "excludeOutboundPorts", "excludeOutboundPorts", ""},
	{capturePrefix + "includeInboundPorts", "includeInboundPorts", "*"},
	{capturePrefix + "excludeInboundPorts", "excludeInboundPorts", ""},
}

// OnIstiod returns the annotation of an istiod Deployment in which mesh-audit records a value other than the standard one.
func (d CaptureDefault) OnIstiod() string { return captureDefaultPrefix + d.Value }

// HasCaptureDefaults reports whether any of the CaptureDefaults is known to differ from the standard one.
func (i *Istiod) HasCaptureDefaults() bool {
	return slices.ContainsFunc(CaptureDefaults, func(d CaptureDefault) bool {
		_, isSet := i.Annotations[d.OnIstiod()]
		return isSet
	})
}
