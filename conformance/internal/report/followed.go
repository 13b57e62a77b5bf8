package report

import (
	"encoding/json"
	"io"
	"slices"
)

// Followed is what came out of following calls through the proxies of a mesh, and of
// comparing their messages whole.
type Followed struct {
	Calls
	Messages *Messages `json:"messages,omitempty"` // nil: there were no predictions
}

// Calls compares the engine in internal/trace/calls with Istio's own simulation.
type Calls struct {
	Proxies int `json:"proxies"`
	Calls   int `json:"calls"` // that both judged
	// LeftOut counts calls that the simulation does not judge, or judges otherwise
	// than Envoy, by reason.
	LeftOut     map[string]int `json:"leftOut"`
	Differences []string       `json:"differences,omitempty"`
}

// Messages compares what istiod sends with what is predicted, field by field.
type Messages struct {
	Proxies int            `json:"proxies"`
	Counts  map[string]int `json:"counts"` // messages by type
	// Different has the messages that are not as predicted, as "NAMESPACE/POD TYPE
	// NAME", with both values of each field.
	Different map[string]map[string]string `json:"different"`
}

// Add adds the answer for other proxies.
func (f *Followed) Add(other *Followed) {
	f.Proxies, f.Calls.Calls = f.Proxies+other.Proxies, f.Calls.Calls+other.Calls.Calls
	if f.LeftOut == nil {
		f.LeftOut = map[string]int{}
	}
	for why, n := range other.LeftOut {
		f.LeftOut[why] += n
	}
	f.Differences = append(f.Differences, other.Differences...)
	if other.Messages == nil {
		return
	}
	if f.Messages == nil {
		f.Messages = &Messages{Counts: map[string]int{}, Different: map[string]map[string]string{}}
	}
	f.Messages.Proxies += other.Messages.Proxies
	for t, n := range other.Messages.Counts {
		f.Messages.Counts[t] += n
	}
	for id, fields := range other.Messages.Different {
		f.Messages.Different[id] = fields
	}
}

// Again leaves out the messages that another run had as predicted: istiod makes them
// now so, now otherwise.
func (m *Messages) Again(other *Messages) {
	for id := range m.Different {
		if _, still := other.Different[id]; !still {
			delete(m.Different, id)
		}
	}
}

// Write writes the answer as JSON.
func (f *Followed) Write(w io.Writer) error {
	slices.Sort(f.Differences)
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	return enc.Encode(f)
}
