package complete

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	istioscheme "istio.io/client-go/pkg/clientset/versioned/scheme"

	"github.com/mesh-audit/mesh-audit/internal/load"
)

// places are those of kinds that do not stand among the others (0), so that an API
// server accepts the objects one after the other: what others are in or run as
// comes first, and webhooks last, since nothing answers them yet.
var places = map[string]int{"Namespace": -2, "ServiceAccount": -1, "MutatingWebhookConfiguration": 1}

// Write prints the objects as one YAML document each, sorted by kind, namespace
// and name, in an order that kubectl apply can take them in. With them are the
// ServiceAccounts that Pods run as, which are not read.
func Write(w io.Writer, r *load.Result) error {
	type document struct {
		kind, namespace, name string
		text                  []byte
	}
	var docs []document
	for _, o := range append(slices.Clip(r.Objects), accounts(r.Objects)...) {
		if o.Partial {
			continue
		}
		text, err := encode(o.Obj)
		if err != nil {
			return fmt.Errorf("%s: %w", o.Source, err)
		}
		d := document{kind: o.Obj.GetObjectKind().GroupVersionKind().Kind, text: text}
		if m, ok := o.Obj.(metav1.Object); ok {
			d.namespace, d.name = m.GetNamespace(), m.GetName()
		}
		docs = append(docs, d)
	}
	for i, m := range r.Unmodelled {
		text, err := encodeUnmodelled(r.UnmodelledJSON[i], m.Namespace)
		if err != nil {
			return fmt.Errorf("%s: %w", m.Source, err)
		}
		docs = append(docs, document{kind: m.Kind, namespace: m.Namespace, name: m.Name, text: text})
	}
	slices.SortStableFunc(docs, func(x, y document) int {
		return cmp.Or(cmp.Compare(places[x.kind], places[y.kind]), cmp.Compare(x.kind, y.kind), cmp.Compare(x.namespace, y.namespace), cmp.Compare(x.name, y.name), bytes.Compare(x.text, y.text))
	})
	for _, d := range docs {
		if _, err := fmt.Fprintf(w, "---\n%s", d.text); err != nil {
			return err
		}
	}
	return nil
}

// accounts makes the ServiceAccounts that Pods run as; a new namespace's "default", too,
// which the cluster makes itself, but maybe after the Pods come.
func accounts(objects []load.Object) []load.Object {
	var out []load.Object
	have := map[types.NamespacedName]bool{}
	for _, o := range objects {
		pod, ok := o.Obj.(*corev1.Pod)
		if !ok {
			continue
		}
		name := types.NamespacedName{Namespace: pod.Namespace, Name: pod.Spec.ServiceAccountName}
		if have[name] || name.Name == "" {
			continue
		}
		have[name] = true
		out = append(out, load.Object{Source: o.Source, Obj: &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{
			Namespace: name.Namespace, Name: name.Name, Annotations: map[string]string{AssumedAnnotation: "true"},
		}}})
	}
	return out
}

// encodeUnmodelled writes an object as it was read, in the namespace that it
// was taken to be in.
func encodeUnmodelled(text []byte, namespace string) ([]byte, error) {
	var fields map[string]any
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	if meta, ok := fields["metadata"].(map[string]any); ok && namespace != "" {
		meta["namespace"] = namespace
	}
	return yaml.Marshal(fields)
}

// encode writes an object without the empty fields that the Go types add.
func encode(obj runtime.Object) ([]byte, error) {
	if obj.GetObjectKind().GroupVersionKind().Kind == "" {
		for _, s := range []*runtime.Scheme{scheme.Scheme, istioscheme.Scheme} {
			if kinds, _, err := s.ObjectKinds(obj); err == nil && len(kinds) > 0 {
				obj.GetObjectKind().SetGroupVersionKind(kinds[0])
				break
			}
		}
	}
	text, err := json.Marshal(obj)
	if err != nil {
		return nil, err
	}
	var fields map[string]any
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	if spec, ok := fields["spec"].(map[string]any); ok {
		if m := specMessage(obj); m != nil {
			keepRequired(m.ProtoReflect(), spec)
			writeNumbers(m.ProtoReflect().Descriptor(), spec)
		}
	}
	if status, ok := fields["status"].(map[string]any); ok && len(status) == 0 {
		delete(fields, "status")
	}
	meta, _ := fields["metadata"].(map[string]any)
	delete(meta, "managedFields")
	if meta["creationTimestamp"] == nil {
		delete(meta, "creationTimestamp")
	}
	return yaml.Marshal(fields)
}
