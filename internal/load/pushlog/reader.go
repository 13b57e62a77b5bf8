package pushlog

import (
	"bytes"
	"strings"
	"time"
)

// reader reads one file.
type reader struct {
	log  *Log
	pods map[string]*pod // by the prefix of their lines
	keys map[string]Key  // by their text

	lines, pushes         int
	damaged, firstDamaged int
}

// pod is the state of the lines with one prefix. Without a prefix, they can be those of several istiod processes.
type pod struct {
	runs     []*run // the most recently continued one is last
	idle     period // of the lines since the last push
	triggers strings.Builder
	// The last push is pending until the line with the number of proxies.
	last      Push
	isPending bool

	seen     *history // in all files
	isRepeat bool     // the last push was read before, because two logs of the pod overlap
}

func (r *reader) read(line []byte) {
	r.lines++
	name, line := cutPod(line)
	p := r.pods[string(name)]
	if p == nil {
		if r.log.seen[string(name)] == nil {
			r.log.seen[string(name)] = &history{}
		}
		p = &pod{seen: r.log.seen[string(name)]}
		r.pods[string(name)] = p
	}
	if r.parse(p, line) {
		return
	}
	if r.damaged == 0 {
		r.firstDamaged = r.lines
	}
	r.damaged++
}

// parse reports false for a damaged line about pushes. The most frequent lines come first.
func (r *reader) parse(p *pod, line []byte) bool {
	before, after, found := bytes.Cut(line, responseMarker)
	before, hasType := bytes.CutSuffix(before, []byte(": "))
	if found && hasType {
		if bytes.HasPrefix(after, []byte(" request")) { // other responses directly follow a push
			p.idle.include(timeOf(line))
		}
		return p.isRepeat || r.addResponse(before, after)
	}
	if start := bytes.Index(line, pushMarker); start >= 0 {
		return r.addPush(p, line[start:], timeOf(line))
	}
	if _, after, found := bytes.Cut(line, connectedMarker); found && p.isPending {
		p.isPending = p.current().observe(atoi(after))
		r.commit(p)
		return true
	}
	p.idle.include(timeOf(line))
	if _, after, found := bytes.Cut(line, triggerMarker); found {
		keys, _, isComplete := bytes.Cut(after, []byte("]"))
		if isComplete && len(keys) > 0 && p.triggers.Len() < maxLineBytes {
			p.triggers.Write(keys)
			p.triggers.WriteByte(' ')
		}
		return isComplete
	}
	return true
}

func (r *reader) addPush(p *pod, message []byte, at time.Time) bool {
	push, ok := r.parsePush(message)
	if !ok || at.IsZero() {
		return false
	}
	r.commit(p)
	r.pushes++
	isKnown := p.seen.add(push.number, at)
	p.isRepeat = isKnown && (len(p.runs) == 0 || p.current().number != push.number) // otherwise, two pods can be in step
	if p.isRepeat {
		p.triggers.Reset()
		p.idle = period{at, at}
		return true
	}
	if started := p.continueRun(push.number, at); started != nil {
		r.log.runs = append(r.log.runs, started)
	}
	p.last = push.Push
	p.last.triggers = p.triggers.String()
	p.triggers.Reset()
	p.isPending = true
	return true
}

// commit counts the pod's last push, if it is pending.
func (r *reader) commit(p *pod) {
	if p.isPending {
		r.log.Pushes[p.last]++
		p.isPending = false
	}
}

func (r *reader) addResponse(before, after []byte) bool {
	sent, ok := parseResponse(before, after)
	// At the debug level, istiod also logs the pushes of only endpoints. They are estimated at every level.
	if !ok || bytes.Contains(before, []byte("debug")) {
		return ok
	}
	l := r.log
	isAmbient := false
	switch string(sent.xdsType) {
	case "LDS", "RDS", "CDS", "EDS", "NDS", "ECDS":
	case "WDS", "WADS":
		isAmbient = true
	default: // certificates are not predicted
		return true
	}
	switch {
	case sent.requested:
		l.Sent.Requested += sent.bytes
		if string(sent.xdsType) == "CDS" || string(sent.xdsType) == "WADS" { // the first request of an Envoy or a ztunnel
			l.Connections++
		}
	case isAmbient:
		l.Sent.Ambient += sent.bytes
	default:
		l.Sent.Pushed += sent.bytes
	}
	if len(l.Nodes) < sampledNodes && !l.Nodes[string(sent.node)] {
		l.Nodes[string(sent.node)] = true
	}
	return true
}

func (r *reader) finish() {
	for _, p := range r.pods {
		r.commit(p)
		if len(p.runs) > 0 && !p.isRepeat {
			p.current().include(p.idle.first)
			p.current().include(p.idle.last)
		}
	}
}
