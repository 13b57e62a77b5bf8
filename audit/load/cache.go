package load

import (
	"crypto/sha256"
	"sync"

	corev1 "k8s.io/api/core/v1"
)

// DocumentCache lets a second read skip the decoding of the YAML documents that it shares with the first.
// The zero value is ready to use.
type DocumentCache struct {
	objects sync.Map // from documentKey to Object, whose Source.Line is relative to the document
	sealed  bool
}

// Seal makes later reads take objects from the cache instead of adding them. Call it between two reads.
func (c *DocumentCache) Seal() { c.sealed = true }

type documentKey struct {
	text            [sha256.Size]byte
	namespace       string
	whole, rendered bool
}

// decode is like out.document. The cache can be nil.
func (c *DocumentCache) decode(out *parsed, d document) {
	if c == nil || d.json || d.element {
		out.document(d)
		return
	}
	key := documentKey{sha256.Sum256(d.text), out.namespace, out.whole, out.at != nil}
	if c.sealed {
		if cached, found := c.objects.LoadAndDelete(key); found { // the reader can change the object, so only one gets it
			o, _ := cached.(Object)
			o.Source = out.source(d.line + o.Source.Line)
			out.objects = append(out.objects, o)
			return
		}
	}
	if out.document(d); !c.sealed && out.hasOnlyOneObject() {
		o := out.objects[0]
		if _, hasTextLines := o.Obj.(*corev1.ConfigMap); !hasTextLines {
			o.Obj, o.Source.Line = o.Obj.DeepCopyObject(), o.Source.Line-d.line
			c.objects.Store(key, o)
		}
	}
}

func (out *parsed) hasOnlyOneObject() bool {
	return len(out.objects) == 1 && len(out.unmodelled)+len(out.diagnostics)+len(out.ignored)+len(out.elsewhere)+
		len(out.customResources)+len(out.gaps)+len(out.passed) == 0
}
