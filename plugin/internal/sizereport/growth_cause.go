package sizereport

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/advise/growth"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

type growthCause struct {
	name  string
	bytes int64
}

// largestCause returns what moved the total furthest in its own direction, or the zero value.
func largestCause(r *growth.Report) (largest growthCause) {
	direction := int64(cmp.Compare(r.Bytes.Delta(), 0))
	consider := func(name string, bytes int64) {
		if direction*bytes > direction*largest.bytes {
			largest = growthCause{name, bytes}
		}
	}
	for _, cause := range r.Causes {
		consider(causeName(r, cause), cause.Bytes)
	}
	if 2*direction*largest.bytes >= direction*r.Bytes.Delta() { // the estimates below would count the same bytes again
		return largest
	}
	consider("the number of proxies", r.FromProxyCount)
	consider("shared or built-in configuration", r.Shared.Per(r.Proxies).Delta()*r.Proxies.After)

	var redistributed int64 // an edited Sidecar changes who receives many resources, and none of them is the cause
	resources := 0
	for i := range r.Resources {
		resource := &r.Resources[i]
		if followsProxyCount(resource, r.Proxies) {
			continue
		}
		consider(growthResourceName(resource), resource.Bytes.Delta())
		isStillSent := resource.Proxies.Before > 0 && resource.Proxies.After > 0
		isComparable := r.Proxies.Delta() == 0 || hasSameSize(resource) // more pods also make a Service larger
		if isStillSent && isComparable && resource.Proxies.Delta() != 0 {
			redistributed += resource.Bytes.Delta()
			resources++
		}
	}
	for _, cause := range r.Causes {
		redistributed -= cause.Bytes
	}
	switch {
	case direction*r.ScopedSidecars.Delta() < 0:
		consider(scopedProxiesCause, redistributed)
	case resources > 1:
		consider("a change in which proxies receive existing resources", redistributed)
	}
	return largest
}

const scopedProxiesCause = "the number of proxies with a Sidecar resource"

func causeName(r *growth.Report, cause growth.Cause) string {
	names := textui.Examples(cause.Settings, fewNames)
	switch {
	case cause.Kind == growth.Sidecars && cause.Bytes*r.ScopedSidecars.Delta() < 0:
		return scopedProxiesCause
	case cause.Kind == growth.Sidecars:
		return "the change to Sidecar resources"
	case cause.Kind == growth.MeshSettings:
		return "the change to " + names + " in the mesh configuration"
	case slices.Contains(cause.Settings, growth.VersionSetting):
		return "the change to " + names
	}
	return "the change to istiod's " + names
}

// otherCauses describes the measured causes that the headline omits.
func otherCauses(r *growth.Report) (text string) {
	largest := largestCause(r)
	for _, cause := range r.Causes {
		if name := causeName(r, cause); cause.Bytes != 0 && name != largest.name {
			text += " Another cause is " + name + " (" + signedBytes(cause.Bytes) + ")."
		}
	}
	return text
}
