package edits

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const exportToAnnotation = "networking.istio.io/exportTo"

// OfExports returns the edits of a shallow copy of a single cluster in which only the exportTo annotations of Services differ.
// For any other head, it returns the zero List. Unlike Between, it needs no digests.
func OfExports(base, head *snapshot.Snapshot) List {
	if NoShortcuts || len(base.Remotes) > 0 || len(base.Services) != len(head.Services) {
		return List{}
	}
	restored := *head
	restored.Services = base.Services
	restored.ServiceEntries = base.ServiceEntries
	if !isShallowCopy(base, &restored) || !reflect.DeepEqual(base.ServiceEntries, head.ServiceEntries) {
		return List{}
	}
	l := List{Kept: Topology, CoversConfig: true, Complete: true}
	for i := range base.Services {
		old, current := &base.Services[i], &head.Services[i]
		if reflect.DeepEqual(old, current) {
			continue
		}
		if !reflect.DeepEqual(withoutExportTo(*old), withoutExportTo(*current)) {
			return List{}
		}
		l.Changed = append(l.Changed, old.Ref(), current.Ref())
	}
	return l
}

// MovesExports reports whether head is a shallow copy of base in which other namespaces see some Services.
// It is false if a Service is exported to no namespace on one side only, because istiod then withholds its endpoints.
func MovesExports(base, head *snapshot.Snapshot) bool {
	isHidden := func(svc *snapshot.Meta) bool { return strings.Contains(svc.Annotations[exportToAnnotation], "~") }
	keepsEndpoints := func(x, y snapshot.Config[*corev1.ServiceSpec]) bool { return isHidden(&x.Meta) == isHidden(&y.Meta) }
	return OfExports(base, head).Complete && slices.EqualFunc(base.Services, head.Services, keepsEndpoints)
}

func withoutExportTo(svc snapshot.Config[*corev1.ServiceSpec]) snapshot.Config[*corev1.ServiceSpec] {
	others := map[string]string{}
	maps.Copy(others, svc.Annotations)
	delete(others, exportToAnnotation)
	svc.Annotations = others
	return svc
}
