package applied

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// deployers are the field managers of the tools that apply whole manifests. Commands such as kubectl label have other names.
var deployers = []string{
	"kubectl", "kubectl-replace", "helm", "helm-controller", "kustomize-controller", "argocd-controller", "argocd-application-controller",
	"istio-operator", "istioctl", "kapp", "terraform",
}

// Recorded returns the fields that the last apply set, according to a resource's last-applied annotation and managedFields.
// It reports false if the resource has neither.
func Recorded(m *metav1.ObjectMeta) (f Fields, known bool) {
	var document map[string]any
	text, annotated := m.Annotations[corev1.LastAppliedConfigAnnotation]
	if !annotated || json.Unmarshal([]byte(text), &document) != nil {
		return managedByDeployer(m.ManagedFields), len(m.ManagedFields) > 0
	}
	// kubectl adds its own annotation to every manifest, so it never removes that whole map.
	f = slices.DeleteFunc(inDocument(document), func(path string) bool { return path == Annotations+"." })
	for _, entry := range m.ManagedFields { // the annotation is outdated if another tool took over
		if isDeployer(entry) {
			f = Union(f, managedBy(entry))
		}
	}
	return f, true
}

func isDeployer(entry metav1.ManagedFieldsEntry) bool {
	name := strings.ToLower(entry.Manager)
	return entry.Subresource == "" && (slices.Contains(deployers, name) || strings.HasPrefix(name, "terraform-provider-"))
}

// managedByDeployer omits the fields that another manager shares, because server-side apply keeps them.
// Without a known tool, the server-side apply with the most fields is assumed to have deployed the resource.
func managedByDeployer(entries []metav1.ManagedFieldsEntry) Fields {
	var own Fields
	var others []Fields
	for _, entry := range entries {
		if isDeployer(entry) {
			own = Union(own, managedBy(entry))
		} else if entry.Operation == metav1.ManagedFieldsOperationApply && entry.Subresource == "" {
			others = append(others, managedBy(entry))
		}
	}
	if len(others) > 0 && !slices.ContainsFunc(entries, isDeployer) {
		slices.SortStableFunc(others, func(a, b Fields) int { return cmp.Compare(len(b), len(a)) })
		own, others = others[0], others[1:]
	}
	return slices.DeleteFunc(own, Union(others...).Has)
}

func managedBy(entry metav1.ManagedFieldsEntry) Fields {
	var f Fields
	set := asMap(entry.FieldsV1)
	for _, name := range []string{"metadata", "spec"} {
		if members, _ := set["f:"+name].(map[string]any); len(members) > 0 {
			f.addManaged(name, members)
		}
	}
	return Union(f)
}

// addManaged reads the format that metav1.FieldsV1 documents.
func (f *Fields) addManaged(path string, members map[string]any) {
	if len(members) == 0 || len(path) >= maxPathLength {
		if !slices.Contains([]string{Labels, Annotations, PodLabels, PodAnnotations}, path) {
			*f = append(*f, path)
		}
		return
	}
	for member, value := range members {
		children, _ := value.(map[string]any)
		switch form, name, _ := strings.Cut(member, ":"); form {
		case ".":
		case "f":
			f.addManaged(path+"."+name, children)
		default:
			*f = append(*f, path)
			if below := itemPath(path, asMap(json.RawMessage(name))); below != "" {
				*f = append(*f, below)
				f.addManaged(below, children)
			}
		}
	}
}
