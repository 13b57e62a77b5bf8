package load

import (
	"crypto/sha256"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// DocumentCache lets a second read skip the decoding of the YAML documents that it shares with the first.
// The zero value is ready to use.
type DocumentCache struct {
	documents sync.Map // from documentKey to cachedDocument
	sealed    bool
}

// Seal makes later reads take objects from the cache instead of adding them. Call it between two reads.
func (c *DocumentCache) Seal() { c.sealed = true }

type documentKey struct {
	text            [sha256.Size]byte
	from            origin // without the location
	whole, rendered bool
}

type cachedDocument struct {
	*parsedText
	start result.Source
}

// reuse calls fill unless an earlier read had the same document. The cache can be nil.
// Copies of objects cost memory, so a sealed cache gives them away, unless the read is going to be repeated.
func (c *DocumentCache) reuse(t *parsedText, d document, from origin, isRepeated bool, fill func()) {
	if c == nil || d.json || d.element {
		fill()
		return
	}
	from.at, from.namespace, from.linesBefore = nil, t.namespace, 0
	from.template = result.Source{}
	key, start, keepsObjects := documentKey{sha256.Sum256(d.text), from, t.whole, t.at != nil}, t.source(d.line), !c.sealed || isRepeated
	entry, found := c.documents.LoadAndDelete(key)
	switch cached, _ := entry.(cachedDocument); {
	case found && cached.start == start:
		*t = *cached.parsedText
	case found && cached.hasOnlyOneLocation():
		t.objects, t.hash = cached.objects, cached.hash
		t.objects[0].Source = t.source(d.line + t.objects[0].Source.Line - cached.start.Line)
	default:
		fill()
	}
	if len(t.unmodelled) == 0 && (keepsObjects || len(t.objects) == 0) {
		c.documents.Store(key, cachedDocument{t.clone(), start})
	}
}

func (t parsedText) hasOnlyOneLocation() bool {
	return len(t.objects) == 1 && len(t.objects[0].TextLines)+len(t.diagnostics)+len(t.ignored)+len(t.elsewhere)+
		len(t.customResources)+len(t.secretSources)+len(t.gaps)+len(t.passed)+len(t.unanalyzed) == 0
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
