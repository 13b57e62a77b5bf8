package capacity

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// moment is when cases are judged: today, or at the event of --what-if.
type moment struct {
	names    [3]string // of its cases: as it is, in a rolling restart, with one pod lost
	text     string
	pods     int
	load     result.Load
	settings result.Settings
	fullest  float64 // connections of the fullest pod
	other    float64 // of the next, which may be lost
	event    bool
}

func (e *istiod) cases() {
	e.Cases, e.loads = nil, nil
	pods := int(e.Settings.Replicas.Value)
	share := float64(e.Load.Connections) / float64(pods)
	e.judge(&moment{names: [3]string{"now", "rolling restart", "one pod lost"}, pods: pods, load: e.Load, settings: e.Settings, fullest: share + e.above[0], other: share + e.above[1]})
	if e.whatIf != (WhatIf{}) {
		e.judge(e.event())
	}
}

// with is the istiod with so many pods from the start.
func (e *istiod) with(pods int) *istiod {
	out := *e
	out.Settings.Replicas.Value, out.whatIf.Replicas, out.above = int64(pods), Amount{}, [2]float64{}
	out.cases()
	return &out
}

// event is the moment of --what-if. Connections that are there do not move to new pods.
func (e *istiod) event() *moment {
	w, pods := e.whatIf, int(e.Settings.Replicas.Value)
	m := &moment{names: [3]string{"the event", "restart in the event", "pod lost in the event"}, load: w.on(e.Load), settings: e.Settings, event: true}
	var pending string
	m.pods, pending = e.plannedPod().limited(w.CPU, w.Memory).running(max(w.Replicas.of(pods), 1))
	if w.CPU > 0 || w.Memory > 0 {
		changed := e.pod.limited(w.CPU, w.Memory).settings()
		changed.Replicas, changed.ConnectionAge, changed.MaxSurge, changed.MaxUnavailable = e.Settings.Replicas, e.Settings.ConnectionAge, e.Settings.MaxSurge, e.Settings.MaxUnavailable
		m.settings = changed
	}
	share := float64(m.load.Connections) / float64(m.pods)
	m.fullest, m.other = share+e.above[0], share+e.above[1]
	text := ""
	if m.pods > pods {
		old := min(e.Load.Connections, m.load.Connections)
		kept := float64(old)/float64(pods) + float64(m.load.Connections-old)/float64(m.pods)
		m.fullest = kept + e.above[0]
		if pods > 1 {
			m.other = kept + e.above[1]
		}
		text = fmt.Sprintf("New connections spread across all %d istiod pods. The original %s %s",
			m.pods, keep(pods), stay(e.Settings.ConnectionAge))
	}
	m.text = joined(w.Text, text, pending, e.lowered())
	return m
}

// judge adds the cases of a moment: as it is, and what may happen on any day.
func (e *istiod) judge(m *moment) {
	share := float64(m.load.Connections) / float64(m.pods)
	e.add(m, 0, m.pods, m.fullest, m.text)
	surge, unavailable, text := m.settings.MaxSurge, m.settings.MaxUnavailable, ""
	if m.pods > 1 && !m.event {
		text = fmt.Sprintf("proxy connections accumulate on the istiod pod that is replaced last (maxSurge %s, maxUnavailable %s)",
			surge, unavailable)
	}
	if text != "" && part(unavailable, m.pods, false) == m.pods {
		text = "all istiod pods stop together, so the first new pod may receive every connection"
	}
	e.add(m, 1, m.pods, m.fullest+share*(restart(m.pods, surge, unavailable)-1), text)
	switch {
	case m.pods > 1:
		e.add(m, 2, m.pods-1, m.fullest+m.other/float64(m.pods-1), "")
	case m.event:
		e.add(m, 2, 1, m.fullest, "")
	default:
		e.add(m, 2, 1, m.fullest, "istiod is unavailable until the replacement is ready, and then all proxies reconnect simultaneously")
	}
}

// comfortable is the part of its memory that a pod should not pass.
const comfortable = 0.85

// fittingShare is the part of its memory that a pod's peak can reach and still fit. An unmeasured peak needs room for the model's error.
func (e *istiod) fittingShare() float64 {
	hasMemory := func(p result.ScrapedPod) bool { return p.Resident > 0 }
	if e.Calibration != nil || slices.ContainsFunc(e.measuredPods(), hasMemory) {
		return comfortable
	}
	return 1 / worstError
}

// add judges a case of a moment, in which the fullest pod has so many connections.
func (e *istiod) add(m *moment, which, pods int, connections float64, text string) {
	l := e.loadOf(&m.load, min(connections, float64(m.load.Connections)), &m.settings)
	c := result.Case{
		Name: m.names[which], Event: m.event, Pods: pods, Connections: ceil(l.connections), Memory: m.settings.Memory.Value, Text: text,
		Live: int64(l.live()), Quiet: int64(l.quiet()), Peak: int64(l.peak()), Verdict: result.Fits,
		Beyond: l.beyondMeasured(),
	}
	if startsPod := which > 0; startsPod {
		c.Startup = int64(l.startup())
	}
	if !e.pod.requestsStreamingLists() {
		c.Peak = max(c.Peak, c.Startup)
	}
	memory := float64(c.Memory)
	switch {
	case float64(c.Peak) <= e.fittingShare()*memory:
	case float64(c.Peak) <= memory:
		c.Verdict = result.Tight
	default:
		c.Verdict = result.WillNotFit
	}
	if !e.reducesLoad(m, which, &l) {
		pod := e.raiseToRecentHigh(&c)
		if pod != "" && which == 0 {
			c.Text = joined(c.Text, "PEAK is the 7-day high of "+pod+", which exceeds the estimate")
			if e.savedShare > 0 {
				c.Text += ", less the share that the change saves"
			}
		}
	}
	e.Cases, e.loads = append(e.Cases, c), append(e.loads, l)
}

// counts reports whether a case is one that was asked for: with an event, its own.
func (e *istiod) counts(c *result.Case) bool { return c.Event || e.whatIf == WhatIf{} }

// verdict is the worst of the cases that were asked for.
func (e *istiod) verdict() result.Verdict {
	worst := result.Fits
	for i := range e.Cases {
		if c := &e.Cases[i]; e.counts(c) && c.Verdict.Worse(worst) {
			worst = c.Verdict
		}
	}
	switch {
	case len(e.Never) > 0:
		return result.NeverStarts
	case e.Load.Connections == 0 && worst != result.WillNotFit:
		return result.NothingToJudge
	}
	return worst
}

// never is why its pods do not start.
func (e *istiod) never(unread []unread) []string {
	p := e.pod.limited(e.whatIf.CPU, e.whatIf.Memory)
	out := append([]string{}, p.refused()...)
	if i := e.refusal(unread); i >= 0 { // which says it all: its number of pods may be what could not be read
		out = append(out, "The API server rejects the Deployment: "+unread[i].text)
	} else if e.found != nil && e.found.Replicas == 0 && e.whatIf.Replicas == (Amount{}) {
		out = append(out, "The istiod Deployment has spec.replicas set to 0")
	}
	if p.pending != "" {
		out = append(out, "The pods stay Pending because "+p.pending)
	}
	if p.limitTypo != "" {
		out = append(out, fmt.Sprintf("The memory limit %s is less than 1 MiB. Use the suffix Mi for mebibytes", p.limitTypo))
	}
	if text := p.malformedGoal(); text != "" {
		out = append(out, fmt.Sprintf("GOMEMLIMIT=%s is invalid, so istiod exits at startup. Use Go's format, such as 900MiB", text))
	}
	if e.found != nil {
		if value, set := ageArgument(e.found.Args); set {
			if _, wrong := ageOf(value); wrong != "" {
				out = append(out, "istiod exits at startup because "+wrong)
			}
		}
	}
	return out
}

// lowered tells of a limit that --what-if puts below what the pods request.
func (e *istiod) lowered() string {
	asked := e.pod.asked.Memory().Value()
	if e.found == nil {
		asked = chartMemory
	}
	if limit := e.whatIf.Memory; limit == 0 || limit >= asked {
		return ""
	}
	return fmt.Sprintf("Also lower the memory request (currently %d MiB), because it cannot exceed the limit", asked/mebi)
}

func keep(pods int) string {
	if pods == 1 {
		return "pod keeps its connections"
	}
	return fmt.Sprintf("%d pods keep their connections", pods)
}

func joined(texts ...string) string {
	out := ""
	for _, t := range texts {
		if out != "" && t != "" {
			out += ". "
		}
		out += t
	}
	return out
}

func ceil(x float64) int {
	n := int(x)
	if float64(n) < x-1e-9 {
		n++
	}
	return n
}
