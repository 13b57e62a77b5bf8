package e2e

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
)

// manifestEdit changes one resource of a kind. Without a function, it deletes the resource.
type manifestEdit struct {
	title, kind string
	change      func(o object)
}

const kubernetesGateway = "Gateway.gateway.networking.k8s.io"

var manifestEdits = []manifestEdit{
	{"scale", "Deployment", func(o object) { mapAt(o, "spec")["replicas"] = int64(4) }},
	{"omit the replica count of", "StatefulSet", func(o object) { delete(mapAt(o, "spec"), "replicas") }},
	{"change the service account of", "Deployment", func(o object) { mapAt(o, "spec.template.spec")["serviceAccountName"] = "other" }},
	{"disable injection for", "Deployment", func(o object) { mapAt(o, "spec.template.metadata.labels")["sidecar.istio.io/inject"] = "false" }},
	{"narrow the selector of", "Service", func(o object) { mapAt(o, "spec.selector")["version"] = "v2" }},
	{"add a port to", "Service", func(o object) { appendTo(mapAt(o, "spec"), "ports", object{"name": "http-admin", "port": int64(9901)}) }},
	{"omit the traffic policy of", "DestinationRule", func(o object) { delete(mapAt(o, "spec"), "trafficPolicy") }},
	{"add an address to", "Endpoints", func(o object) { appendTo(firstOf(o, "subsets"), "addresses", object{"ip": "192.0.2.2"}) }},
	{"change the host of", "ServiceEntry", func(o object) { mapAt(o, "spec")["hosts"] = []any{"new.example.com"} }},
	{"add a listener to", kubernetesGateway, func(o object) {
		appendTo(mapAt(o, "spec"), "listeners", object{"name": "extra", "port": int64(8081), "protocol": "HTTP"})
	}},
	{"delete", "Deployment", nil},
	{"delete", "Service", nil},
}

// apply edits a random resource in a copy of the manifests. It returns nil if the edit changes none of them.
func (e manifestEdit) apply(random *rand.Rand, manifests []*manifest) (title string, edited []*manifest) {
	edited = slices.Clone(manifests)
	for _, i := range random.Perm(len(manifests)) {
		o := manifests[i].DeepCopy()
		// The Service for hand-written Endpoints must not get a selector, and a gateway cannot run without injection.
		isFixed := o.GetKind() == "Service" && o.GetName() == "legacy" || o.GetKind() == "Deployment" && o.GetName() == "ingress"
		if isFixed || o.GetKind() != e.kind && o.GroupVersionKind().GroupKind().String() != e.kind {
			continue
		}
		title = e.title + " " + nameOf(o)
		if e.change == nil {
			return title, slices.Delete(edited, i, i+1)
		}
		e.change(o.Object)
		if !reflect.DeepEqual(o, manifests[i]) {
			edited[i] = o
			return title, edited
		}
	}
	return "", nil
}

func setImage(o object) { firstOf(mapAt(o, "spec.template.spec"), "containers")["image"] = "app:next" }

// mapAt returns the map at a path, and creates it if necessary.
func mapAt(o object, path string) object {
	for key := range strings.SplitSeq(path, ".") {
		if o[key] == nil {
			o[key] = object{}
		}
		o = o[key].(object)
	}
	return o
}

func firstOf(o object, list string) object { return o[list].([]any)[0].(object) }

func appendTo(o object, list string, item any) {
	items, _ := o[list].([]any)
	o[list] = append(items, item)
}
