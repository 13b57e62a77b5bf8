package scope

import (
	"hash/maphash"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Recorder is told of every decision: it interns the reasons of what is included,
// and keeps what is turned away if it explains. It is not safe for use by several
// goroutines; see Fork.
type Recorder struct {
	table      *reasonTable
	about      func(subject string) bool // nil: exclusions are forgotten
	watched    []string                  // rules whose exclusions are kept all the same
	exclusions []Exclusion
	seen       map[Exclusion]bool
	capture    *[]Exclusion // see During
}

// reasonTable numbers the reasons of a recorder and its forks.
type reasonTable struct {
	mu      sync.Mutex
	reasons []result.Reason
	ids     map[uint64]result.ReasonID // by hash, because reasons are large; a collision takes the next free key
}

var reasonSeed = maphash.MakeSeed()

// Exclusion is one thing turned away, and why.
type Exclusion struct {
	Subject string // a service's host, a listener's name, a virtual host's domain
	Reason  result.Reason
	// Listener and Winner are set if the subject loses that listener to another host.
	Listener, Winner string
}

// NewRecorder makes a Recorder that only interns, as a run over a whole mesh needs it.
func NewRecorder() *Recorder {
	return &Recorder{table: &reasonTable{ids: map[uint64]result.ReasonID{}}}
}

// Fork returns a recorder for another goroutine. It shares the reason IDs, and keeps its own exclusions.
func (r *Recorder) Fork() *Recorder {
	return &Recorder{table: r.table, about: r.about, watched: r.watched, seen: map[Exclusion]bool{}}
}

// NewExplainRecorder makes a Recorder that also keeps the exclusions of the
// subjects for which about answers true; nil: of all.
func NewExplainRecorder(about func(subject string) bool) *Recorder {
	r := NewRecorder()
	r.about, r.seen = about, map[Exclusion]bool{}
	if about == nil {
		r.about = func(string) bool { return true }
	}
	return r
}

// Watch makes the Recorder keep what some rules turn away, of whatever subject: those
// that tell it without being asked by Explains.
func (r *Recorder) Watch(rules ...string) {
	r.watched = rules
	if r.seen == nil {
		r.seen = map[Exclusion]bool{}
	}
}

// Explains reports that exclusions are kept. A gate that many things pass asks
// before it words a reason.
func (r *Recorder) Explains() bool { return r.about != nil }

// ExplainsSubject reports whether the exclusions of a subject are kept.
func (r *Recorder) ExplainsSubject(subject string) bool { return r.Explains() && r.about(subject) }

// Included interns a reason: equal reasons have one id.
func (r *Recorder) Included(reason result.Reason) result.ReasonID {
	t := r.table
	t.mu.Lock()
	defer t.mu.Unlock()
	key := maphash.Comparable(reasonSeed, reason)
	for ; ; key++ {
		id, taken := t.ids[key]
		if !taken {
			break
		}
		if t.reasons[id] == reason {
			return id
		}
	}
	id := result.ReasonID(len(t.reasons))
	if len(t.reasons) == cap(t.reasons) { // append adds only a quarter, and so copies each reason about four times
		t.reasons = slices.Grow(t.reasons, len(t.reasons))
	}
	t.reasons = append(t.reasons, reason)
	t.ids[key] = id
	return id
}

// Excluded tells that a subject was turned away at a gate. Each exclusion is kept
// once, in the order of the decisions.
func (r *Recorder) Excluded(subject string, reason result.Reason) {
	r.Record(Exclusion{Subject: subject, Reason: reason})
}

// Record is like Excluded, for a complete exclusion.
func (r *Recorder) Record(e Exclusion) {
	if !r.keeps(e.Subject, e.Reason.Rule) {
		return
	}
	if r.capture != nil {
		*r.capture = append(*r.capture, e)
	}
	if !r.seen[e] {
		r.seen[e] = true
		r.exclusions = append(r.exclusions, e)
	}
}

// During returns the exclusions that are kept while build runs, including those that were already known.
func (r *Recorder) During(build func()) (exclusions []Exclusion) {
	r.capture = &exclusions
	build()
	r.capture = nil
	return exclusions
}

// Reasons are the interned reasons; a ReasonID is an index into them.
func (r *Recorder) Reasons() []result.Reason {
	if r.table == nil {
		return nil
	}
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	return r.table.reasons
}

// Exclusions are what was turned away.
func (r *Recorder) Exclusions() []Exclusion { return r.exclusions }

func (r *Recorder) keeps(subject, rule string) bool {
	return r.ExplainsSubject(subject) || slices.Contains(r.watched, rule)
}
