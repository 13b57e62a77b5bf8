package load

import (
	"crypto/sha256"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// DocumentCache lets a second read skip the decoding of the YAML documents that it shares with the first.
// The zero value is ready to use.
type DocumentCache struct {
	objects sync.Map // from documentKey to Object, whose Source.Line is relative to the document
	texts   sync.Map // from textKey to *parsedText; see reuse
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

// textKey identifies a document at one place in the input.
type textKey struct {
	text      [sha256.Size]byte
	place, at result.Source
	from      origin
}

// reuse calls fill unless an earlier read had the same document at the same place. Copies of objects cost memory,
// so they are kept only for repeated reads. The cache can be nil.
func (c *DocumentCache) reuse(t *parsedText, d document, from origin, isRepeated bool, fill func()) {
	if c == nil || d.json || d.element {
		fill()
		return
	}
	key := textKey{sha256.Sum256(d.text), result.Source{File: t.file, Line: d.line}, t.source(d.line), from}
	key.from.at, key.from.namespace = nil, t.namespace
	if cached, found := c.texts.Load(key); found && cached.(*parsedText).whole == t.whole {
		*t = *cached.(*parsedText).clone()
	} else if fill(); len(t.unmodelled) == 0 && (isRepeated || len(t.objects) == 0) {
		c.texts.Store(key, t.clone())
	}
}

// clone copies the objects, because a reader can change them.
func (t parsedText) clone() *parsedText {
	t.parsed = new(*t.parsed)
	t.objects = slices.Clone(t.objects)
	for i := range t.objects {
		t.objects[i].Obj = t.objects[i].Obj.DeepCopyObject()
	}
	return &t
}
