package snapshot

import (
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func (b *Builder) addFlowControl(obj runtime.Object, src result.Source) bool {
	switch o := obj.(type) {
	case *flowcontrolv1.FlowSchema:
		b.snap.FlowSchemas = append(b.snap.FlowSchemas, Config[*flowcontrolv1.FlowSchemaSpec]{Meta: b.metaOf("FlowSchema", &o.ObjectMeta, src), Spec: &o.Spec})
	case *flowcontrolv1.PriorityLevelConfiguration:
		b.snap.PriorityLevels = append(b.snap.PriorityLevels, Config[*flowcontrolv1.PriorityLevelConfigurationSpec]{Meta: b.metaOf("PriorityLevelConfiguration", &o.ObjectMeta, src), Spec: &o.Spec})
	default:
		return false
	}
	return true
}
