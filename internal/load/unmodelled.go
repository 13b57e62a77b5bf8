package load

import (
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	kjson "sigs.k8s.io/json"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// unmodelledObject is an object of a kind that istiod reads and the model does not.
type unmodelledObject struct {
	metav1.PartialObjectMetadata `json:",inline"`

	Spec any `json:"spec"`
}

func decodeUnmodelled(text []byte) (runtime.Object, error) {
	if nestedTooDeep(text) {
		return nil, fmt.Errorf("the resource is nested more than %d levels deep", maxDepth)
	}
	o := &unmodelledObject{}
	return o, kjson.UnmarshalCaseSensitivePreserveInts(text, o)
}

func (o *unmodelledObject) row(gk groupKind, namespace string, from result.Source) snapshot.Unmodelled {
	row := snapshot.Unmodelled{Meta: snapshot.Meta{
		Kind: kindName(gk), Namespace: namespace, Name: o.Name,
		Labels: o.Labels, Annotations: o.Annotations, Created: seconds(o.CreationTimestamp), Source: from,
	}}
	if o.Spec != nil {
		spec, _ := json.Marshal(o.Spec) // was JSON
		row.Spec = string(spec)
	}
	return row
}
