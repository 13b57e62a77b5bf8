package pushlog

import (
	"bytes"
	"cmp"
	"strings"
	"time"
)

// reader reads one file.
type reader struct {
	clock
	log    *Log
	export export
	pods   map[string]*pod // by the prefix of their lines
	keys   map[string]Key  // by their text

	lines, pushes, connections int
	exportedPushes             int // that a JSON or YAML file mentions
	damaged, firstDamaged      int
}

// pod is the state of the lines with one prefix. Without a prefix, they can be those of several istiod processes.
type pod struct {
	runs     []*run // the most recently continued one is last
	idle     period // of the lines since the last push
	triggers strings.Builder
	// The last push is pending until the line with the number of proxies.
	last           Push
	isPending      bool
	hasConnections bool

	seen     *history // in all files
	isRepeat bool     // the last push was read before, because two logs of the pod overlap
}

func (r *reader) read(line []byte) {
	r.lines++
	if r.export.format != "" {
		r.exportedPushes += bytes.Count(line, exportMarker)
	}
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
			p.idle.include(r.timeOf(line))
		}
		return p.isRepeat || r.addResponse(p, line, before, after)
	}
	if start := bytes.Index(line, pushMarker); start >= 0 {
		return r.addPush(p, line[start:], r.timeOf(line))
	}
	if before, after, found := bytes.Cut(line, connectedMarker); found && p.isPending {
		_, services, _ := bytes.Cut(before, servicesMarker)
		r.log.Services = max(r.log.Services, atoi(services))
		r.observe(p, atoi(after))
		return true
	}
	if !r.export.isTimeField(line) {
		p.idle.include(r.idleTimeOf(line))
	}
	if node := terminatedNode(line); node != nil {
		r.log.addTermination(node, r.timeOf(line))
	}
	if _, after, found := bytes.Cut(line, triggerMarker); found {
		keys, _, isComplete := bytes.Cut(after, []byte("]"))
		if isComplete && len(keys) > 0 && p.triggers.Len() < maxLineBytes {
			p.triggers.Write(keys)
			p.triggers.WriteByte(' ')
		}
		return isComplete
	}
	return !bytes.Contains(line, exportMarker)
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

// observe commits the pod's last push with the number of its proxies, unless istiod is still starting.
func (r *reader) observe(p *pod, proxies int) {
	p.isPending = p.current().observe(proxies)
	if p.isPending {
		for _, t := range r.log.totalsAt(p.current().pushedAt) {
			t.proxies += proxies
			t.samples++
		}
	}
	r.commit(p)
}

// commit counts the pod's last push, if it is pending.
func (r *reader) commit(p *pod) {
	if p.isPending {
		for _, t := range r.log.totalsAt(p.current().pushedAt) {
			t.Pushes[p.last]++
		}
		p.isPending = false
	}
}

func (r *reader) addResponse(p *pod, line, before, after []byte) bool {
	at := r.secondOf(line)
	sent, ok := parseResponse(before, after)
	// At the debug level, istiod also logs the pushes of only endpoints. They are estimated at every level.
	if !ok || bytes.Contains(before, []byte("debug")) {
		return ok
	}
	isAmbient := false
	switch string(sent.xdsType) {
	case "LDS", "RDS", "CDS", "EDS", "NDS", "ECDS":
	case "WDS", "WADS":
		isAmbient = true
	default: // certificates are not predicted
		return true
	}
	proxy := r.log.proxyOf(sent.node)
	proxy.IsEnvoy = proxy.IsEnvoy || !isAmbient
	requests := Requests{Bytes: sent.bytes}
	isFirstRequest := string(sent.xdsType) == "CDS" || string(sent.xdsType) == "WADS" // of an Envoy or a ztunnel
	switch {
	case !sent.requested:
		keepEarliest(&proxy.firstPush, at)
	case isFirstRequest:
		keepEarliest(&proxy.firstConnection, cmp.Or(r.timeOf(line), at)) // a short Job can end within the same second
		requests.Connections = 1
		proxy.Connections = append(proxy.Connections, at.Unix())
		r.connections++
		p.hasConnections = true
	}
	for _, t := range r.log.totalsAt(at) {
		switch {
		case sent.requested:
			t.addRequests(proxy, requests)
		case isAmbient:
			t.Sent.Ambient += sent.bytes
		default:
			t.Sent.Pushed += sent.bytes
		}
	}
	return true
}

func (r *reader) finish() {
	r.log.settleProxies()
	for _, p := range r.pods {
		r.commit(p)
		switch {
		case p.isRepeat:
		case len(p.runs) > 0:
			p.current().include(p.idle.first)
			p.current().include(p.idle.last)
		case p.hasConnections && !p.idle.first.IsZero(): // proxies can reconnect while nothing changes
			r.log.runs = append(r.log.runs, &run{period: p.idle})
		}
	}
}
