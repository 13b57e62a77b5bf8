package history

import (
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Endpoints are those of the mesh, over time. No metric tells them by its name.
const Endpoints = "endpoints"

// Age is how many seconds ago the pod's container began, or was first seen.
const Age = "age"

// Sample is one pod in a quarter of an hour: the mean of each value that its series have, or
// that one series of the mesh has.
type Sample struct {
	Pod    string
	From   time.Time
	Age    time.Duration      // since its container began, or was first seen
	older  bool               // its container was there when the series began
	Values map[string]float64 // by one of Names, by what a file was said to have, or by metric
}

// Samples are those in which a pod had memory and connections, without its first five minutes.
// Unlike Of it takes series of whatever there is. With them comes what became of the series, and
// what their times rest on.
func Samples(sources []Source) ([]Sample, []result.Taken, []string) {
	list := take(sources)
	for i := range list {
		t := &list[i]
		if t.why == untold {
			t.what, t.why = t.metric, ""
		}
		if t.why == noPod && !slices.Contains(Names, t.what) {
			t.why = ""
		}
	}
	pods := podsOf(list)
	having := map[string][]*pod{}
	for _, p := range pods {
		for what := range p.tracks {
			having[what] = append(having[what], p)
		}
	}
	first := firstOf(pods)
	var out []Sample
	for _, p := range having[Memory] {
		own := map[string]track{Age: p.ages()}
		for what, with := range having {
			if t := p.tracks[what]; t != nil {
				own[what] = t
			} else if len(with) == 1 {
				own[what] = with[0].tracks[what]
			}
		}
		out = append(out, p.samples(own, first)...)
	}
	return out, account(list), zones(sources)
}

// Aged are the samples of containers that were seen to begin, if those are most: the others are older
// than their Age, nobody knows by how much.
func Aged(list []Sample) []Sample {
	if seen := slices.DeleteFunc(slices.Clone(list), func(s Sample) bool { return s.older }); 2*len(seen) > len(list) {
		return seen
	}
	return list
}

func (p *pod) ages() track {
	out := slices.Clone(p.tracks[Memory])
	for i, at := range out {
		out[i].Value = float64(at.Time-p.start(at.Time)) / 1000
	}
	return out
}

func firstOf(pods []*pod) int64 {
	var first int64
	for _, p := range pods {
		if began := slices.Min(p.began); first == 0 || began < first {
			first = began
		}
	}
	return first
}

func (p *pod) samples(tracks map[string]track, first int64) []Sample {
	type sum struct{ all, many float64 }
	sums := map[int64]map[string]sum{}
	for what, t := range tracks {
		for _, at := range t {
			if p.young(at.Time, first) {
				continue
			}
			q := at.Time / quarter
			if sums[q] == nil {
				sums[q] = map[string]sum{}
			}
			s := sums[q][what]
			sums[q][what] = sum{s.all + at.Value, s.many + 1}
		}
	}
	var out []Sample
	for q, values := range sums {
		if values[Memory].many == 0 || values[Connections].many == 0 {
			continue
		}
		s := Sample{Pod: p.name, From: moment(q * quarter), older: p.start(q*quarter) <= first, Values: map[string]float64{}}
		for what, v := range values {
			s.Values[what] = v.all / v.many
		}
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b Sample) int { return a.From.Compare(b.From) })
	return out
}
