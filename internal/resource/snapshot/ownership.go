package snapshot

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/applied"
)

// Ownership describes who manages a resource in a cluster. It determines what an apply or a deletion removes.
type Ownership struct {
	// Owners are the ownerReferences. The kinds of other projects are written as Kind.group.
	Owners []OwnerRef
	// Applied has the sorted paths, but never the values, of the fields that the last apply set. It is valid if Recorded is true.
	Applied  []string
	Recorded bool
}

func (b *Builder) ownershipOf(kind string, m *metav1.ObjectMeta, src result.Source) *Ownership {
	isNumerous := kind == "Pod" || kind == "ReplicaSet" || kind == "EndpointSlice"
	if isNumerous && metav1.GetControllerOfNoCopy(m) != nil { // their rows already name the controller
		return nil
	}
	fields, recorded := applied.Recorded(m)
	// A server-side apply that sets only a name leaves managedFields empty, and the API server then tracks no later update.
	isFromServer := m.UID != "" && src.File == ""
	recorded = recorded || kind == "Namespace" && isFromServer
	if !recorded && len(m.OwnerReferences) == 0 {
		return nil
	}
	o := &Ownership{Recorded: recorded}
	for _, ref := range m.OwnerReferences {
		o.Owners = append(o.Owners, OwnerRef{Kind: b.intern.string(ownerKind(ref)), Name: b.intern.string(ref.Name)})
	}
	for _, path := range fields {
		if keepsPath(kind, path) {
			o.Applied = append(o.Applied, b.intern.string(path))
		}
	}
	return o
}

func ownerKind(ref metav1.OwnerReference) string {
	kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind()
	isRead := !strings.Contains(kind.Group, ".") ||
		strings.HasSuffix(kind.Group, ".istio.io") || strings.HasSuffix(kind.Group, "networking.k8s.io")
	if isRead && kind.String() != GatewayKind {
		return kind.Kind
	}
	return kind.String()
}

// keepsPath omits the names of the annotations and variables that a snapshot does not contain.
func keepsPath(kind, path string) bool {
	if _, key, found := strings.Cut(path, applied.Annotations+"."); found {
		return key == "" || annotationFilter(kind)(key)
	}
	if strings.HasPrefix(path, applied.Containers) {
		_, name, _ := strings.Cut(path, ".env.")
		return IstiodVariables[name]
	}
	if strings.Contains(path, applied.Labels+".") {
		return true
	}
	if slices.Contains([]string{"Pod", "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Job", "CronJob"}, kind) {
		return path == "spec.replicas" || strings.HasPrefix(path, "spec.template.spec.serviceAccount")
	}
	return strings.HasPrefix(path, "spec.")
}

// SpecOf returns the spec of a resource that is stored as its API type, or nil.
func (s *Snapshot) SpecOf(k Key) any {
	if route := Find(s.Routing, k); route != nil {
		return route.Spec
	}
	for _, t := range s.Tables() {
		if spec := t.specOf(k); spec != nil {
			return spec
		}
	}
	return nil
}

func (t table[T, P]) specOf(k Key) any {
	found := Find[T, P](*t.list, k)
	if config, ok := any(found).(interface{ spec() any }); ok && found != nil {
		return config.spec()
	}
	return nil
}
