package suggest

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyless"
)

// Signs are the traces of omitted hosts that do not identify both the client and the host, and the clients that can leave no trace.
type Signs struct {
	// Clients that send passthrough or black hole traffic to a host that the traffic data does not name.
	Unnamed []UnnamedTraffic `json:"unnamed,omitempty"`
	// Services that a Sidecar omits, and that began to receive plaintext from an unknown client in the last 7 days, or that still deny it.
	Plaintext []string `json:"plaintext,omitempty"`
	// The same Services, with their namespaces.
	PlaintextServers []PlaintextServer `json:"plaintextServers,omitempty"`
	// Passthrough or black hole traffic that does not fail the check.
	Notes []TrafficNote `json:"notes,omitempty"`
	// Findings that an entry of a Sidecar's mesh-audit/ignore annotation silences.
	Acknowledged []AcknowledgedTraffic `json:"acknowledged,omitempty"`
	// With --check, the annotations that would acknowledge the other findings.
	Annotations []Annotation `json:"annotations,omitempty"`
	// Number of clients to which a Sidecar applies.
	Clients int `json:"clients"`
	// Those clients for which the traffic data might not show a request to an omitted host.
	Unwatched []ClientReason `json:"unwatched,omitempty"`
	// Clients whose logs --proxy-logs could not use.
	UnreadLogs []UnreadLog `json:"unreadLogs,omitempty"`
}

// UnnamedTraffic is traffic that no imported host matches, and that might be an outage.
type UnnamedTraffic struct {
	Finding
	// True if the traffic goes to the black hole, or gets no bytes back.
	Unanswered bool `json:"unanswered,omitempty"`
	// The date on which the traffic or its failure began, if the data shows it.
	Since string `json:"since,omitempty"`
	// A Service that the Sidecar omits, and that began to deny plaintext requests from an unknown client.
	DeniedBy string `json:"deniedBy,omitempty"`
	// The logged address, if the input does not show which host has it.
	Address string `json:"address,omitempty"`
	// The hosts that the Sidecar omits, and that might have that address.
	Candidates []string `json:"candidates,omitempty"`
	// Label selector for the client's pods; empty if they have no common labels.
	Selector string `json:"selector,omitempty"`

	needsCluster bool
}

// NeedsCluster reports whether a candidate is a Service, whose address the cluster would show.
func (u UnnamedTraffic) NeedsCluster() bool { return u.needsCluster }

// PlaintextServer is a Service that began to receive plaintext from an unknown client.
type PlaintextServer struct {
	Namespace string `json:"namespace"`
	Host      string `json:"host"`
	// True if it denies these requests, and the metrics show no client that might send them.
	Denied bool `json:"denied,omitempty"`
}

// TrafficNote is traffic that gets responses, has ended, or goes to a blocked host outside the mesh.
type TrafficNote struct {
	Namespace string `json:"namespace"`
	Client    string `json:"client"` // as "namespace/workload"
	// The host that the Sidecar omits, if the data names it. Traffic without a host began or failed in the last 7 days.
	Host string `json:"host,omitempty"`
	// True if the traffic to the host stopped more than 8 days ago. Without a host, it has not failed in the last day.
	Ended bool `json:"ended,omitempty"`
	// A host that the proxy blocks, and that no Service or ServiceEntry in the input defines.
	Blocked string `json:"blocked,omitempty"`
}

// ClientReason is a client, as "namespace/workload", for which the traffic data is insufficient.
type ClientReason struct {
	Namespace string `json:"namespace"`
	Client    string `json:"client"`
	Reason    Reason `json:"reason"`
}

// Reason is what the traffic data lacks.
type Reason string

// The reasons.
const (
	NotReported       Reason = "notReported"       // its proxy is not in the data
	ShortPeriod       Reason = "shortPeriod"       // it has less than 7 days
	TelemetryDisabled Reason = "telemetryDisabled" // a Telemetry resource disables its metrics or logs
	UsualPassthrough  Reason = "usualPassthrough"  // a new host would join its existing passthrough series
	NoTCPMetrics      Reason = "noTCPMetrics"      // the data has no TCP connections, as which most passthrough traffic is counted
	NoHTTPMetrics     Reason = "noHTTPMetrics"     // the data has no HTTP requests
	IgnoresUnknown    Reason = "ignoresUnknown"    // its Sidecar's annotation acknowledges all of its traffic without a host
)

// The codes of the gaps that Signs explain.
const (
	UnnamedHostGap result.GapCode = "traffic-unnamed-host"
	UnwatchedGap   result.GapCode = "traffic-no-scoped-client"
	UnexportedGap  result.GapCode = "traffic-host-not-exported"
)

// signFinder has what findSigns needs to know about the whole mesh.
type signFinder struct {
	*dailyCheck
	passthrough    map[*client][]dependency.Observation
	end            time.Time                 // of the metrics
	formerFailures map[string][]timeline.Set // of the clients that no longer exist, by namespace
}

func (dc *dailyCheck) newSignFinder() *signFinder {
	s := &signFinder{
		dailyCheck: dc, passthrough: dc.passthroughByClient(dc.invocation), end: dc.traffic.End(),
		formerFailures: map[string][]timeline.Set{},
	}
	for _, o := range dc.dependencies.Observations() {
		if isUnnamedSeries(o) && len(o.Clients) == 0 {
			s.formerFailures[o.Namespace] = append(s.formerFailures[o.Namespace], dc.dependencies.Coverage().History(o.Record).Failed)
		}
	}
	return s
}

// findSigns looks for omitted hosts that findMissing cannot name. all includes the targets that are not selected.
func (dc *dailyCheck) findSigns(all []*target) {
	if dc.traffic == nil {
		return
	}
	signs := dc.signs
	dc.report.Signs = signs
	dc.warnOfUnreadLogs()
	finder := dc.newSignFinder()
	dc.earlier = finder.findEarlierFailures(all)
	withoutTCP := dc.traffic.MightOmitTCP(dc.current.Mesh())
	scoped := slices.DeleteFunc(slices.Clone(dc.targets), func(t *target) bool { return !t.isScoped() })
	hasData := false
	var unreadable []string
	for _, t := range scoped {
		for _, c := range t.clients {
			signs.Clients++
			observed, isLogged := dc.usableLogs(c, finder.passthrough[c])
			reason := finder.checkPassthrough(t, c, observed, isLogged)
			if slices.ContainsFunc(finder.passthrough[c], isUnreadableLine) {
				unreadable = append(unreadable, c.id())
				reason = UsualPassthrough
			}
			_, ignoresUnknown := t.acknowledgment(c, finder.currentUnknown())
			isReported := c.coverage.Status <= traffic.Observed && !c.isStale()
			hasData = hasData || isLogged || isReported || slices.ContainsFunc(observed, isFromLogFile)
			switch {
			case isLogged:
			case c.coverage.Status == traffic.Disabled && !c.coverage.DisabledBy.Logs:
				reason = TelemetryDisabled
			case !isReported:
				reason = NotReported
			case ignoresUnknown:
				reason = IgnoresUnknown
			case withoutTCP:
				reason = cmp.Or(reason, NoTCPMetrics)
			case dc.dependencies.Coverage().OfKind(c.samples[0], traffic.Kind{}).Missing == result.NoHTTPSeries:
				reason = cmp.Or(reason, NoHTTPMetrics)
			}
			if reason != "" {
				signs.Unwatched = append(signs.Unwatched, ClientReason{c.namespace, c.id(), reason})
			}
		}
	}
	if len(unreadable) > 0 {
		dc.warnf("Some passthrough lines in the logs of %s do not show their destination, so they were not checked. "+
			"Add %%UPSTREAM_HOST%% and %%DOWNSTREAM_LOCAL_ADDRESS%% to the log format.", examples(unreadable))
	}
	finder.findPlaintext(scoped)
	switch {
	case signs.Clients == 0 || !dc.CheckOnly:
	case dc.StaleDays > 0:
		dc.block(UnwatchedGap, result.Ref{}, "Prometheus has no traffic for the last "+textui.Count(dc.StaleDays, "day", "days")+
			". Check that it still scrapes the proxies.")
	case dc.traffic.Expired():
		dc.block(UnwatchedGap, result.Ref{}, "The traffic data has expired, so it omits newer requests.")
	case !hasData:
		dc.block(UnwatchedGap, result.Ref{}, "The traffic data covers none of the clients that have a Sidecar. "+dc.coverageAdvice(scoped))
	}
}

// coverageAdvice says how to add the clients of some Sidecars to the traffic data.
func (ev *evidence) coverageAdvice(targets []*target) string {
	for _, t := range targets {
		for _, c := range t.clients {
			if !c.isProxyless() {
				return ev.dependencies.Coverage().Advice(c.coverage.Status)
			}
		}
	}
	return proxyless.TrafficAdvice
}

// passthroughByClient includes the plaintext that servers received from a known client. A log line has no namespace, so its pod name
// can match several clients. It then counts only for a client that alone has a passthrough series.
func (ev *evidence) passthroughByClient(r *invocation) map[*client][]dependency.Observation {
	hasSeries := map[dependency.Client]bool{}
	for _, o := range ev.dependencies.Observations() {
		if o.Passthrough && !o.Logged && len(o.Clients) > 0 {
			hasSeries[o.Clients[0]] = true
		}
	}
	byClient := map[*client][]dependency.Observation{}
	for _, o := range ev.dependencies.Observations() {
		if !o.Plaintext && (!o.Passthrough || o.DestinationOnly) {
			continue
		}
		ids := o.Clients
		if o.Namespace == "" && len(ids) > 1 {
			r.warnf("The log of pod %s matches both %s and %s, so its hosts count for each. To identify the pod, read the cluster.",
				o.Workloads[0], ids[0], ids[1])
			ids = slices.DeleteFunc(slices.Clone(ids), func(id dependency.Client) bool { return !hasSeries[id] })
			if len(ids) > 1 {
				continue
			}
		}
		for _, id := range ids {
			for _, c := range ev.clients[id] {
				byClient[c] = append(byClient[c], o)
			}
		}
	}
	return byClient
}

// isScoped reports whether a Sidecar can hide hosts from a target's clients.
func (t *target) isScoped() bool {
	if t.applied == nil {
		return false
	}
	listeners := t.applied.Spec.GetEgress()
	importsAll := len(listeners) == 1 && listeners[0].GetPort() == nil && slices.Equal(listeners[0].GetHosts(), []string{"*/*"})
	return len(listeners) > 0 && !importsAll
}

const unknownHost = "unknown"

func namesDestination(o dependency.Observation) bool { return o.Logged && o.Host != unknownHost }

// checkPassthrough reports a client's new traffic without a host. It returns UsualPassthrough if other traffic could hide an outage.
func (s *signFinder) checkPassthrough(t *target, c *client, observed []dependency.Observation, isLogged bool) (reason Reason) {
	for i := range observed {
		o := &observed[i]
		if o.Host != unknownHost {
			s.checkAddress(t, c, o, observed)
			if o.BlackHole && len(o.Records) == 0 && c.beganRecently(o.Age) {
				s.addNote(TrafficNote{Namespace: c.namespace, Client: c.id(), Blocked: o.Host})
			}
			continue
		}
		state, age := s.stateOf(t, c, o)
		witnesses := observed
		if o.BlackHole { // passthrough lines belong to another series
			witnesses = slices.DeleteFunc(slices.Clone(witnesses), func(line dependency.Observation) bool { return !line.LoggedBlackHole })
		}
		isPartial := !isLogged && slices.ContainsFunc(witnesses, namesDestination)
		if isPartial && (o.BlackHole || state == failing) {
			witnesses = s.linesOfOutages(t, c, witnesses)
		}
		if state == failing {
			isOtherLine := func(line dependency.Observation) bool { return !isCurrentFailure(line) }
			witnesses = slices.DeleteFunc(slices.Clone(witnesses), isOtherLine)
		}
		if isExplained(c, o, age, witnesses) {
			if isPartial && state != dormant && state != ended {
				reason = UsualPassthrough
			}
			continue
		}
		switch state {
		case dormant:
		case usual:
			reason = UsualPassthrough
		case answered, ended:
			s.addNote(TrafficNote{Namespace: c.namespace, Client: c.id(), Ended: state == ended})
			if sentDays(o)&lastDay != 0 {
				reason = UsualPassthrough
			}
		case suspicious, failing:
			s.addUnnamed(t, c, UnnamedTraffic{Unanswered: state == failing, Since: s.beginningOf(t, c, o)}, s.currentUnknown())
			s.warnOfShortFile(t, c, observed)
		}
	}
	return reason
}

// linesOfOutages returns the lines of a partial log that can explain a failure: those that fail the check, or did so before a repair.
// Beside any other line, the missing ones could name an outage.
func (s *signFinder) linesOfOutages(t *target, c *client, observed []dependency.Observation) []dependency.Observation {
	needsImport := func(r dependency.Record) bool {
		_, isAcknowledged := s.imports.Acknowledgment(t.applied.Annotations, c.samples[0], r)
		return !r.Weak && !isAcknowledged
	}
	return slices.DeleteFunc(slices.Clone(observed), func(o dependency.Observation) bool {
		return !slices.ContainsFunc(o.Records, needsImport)
	})
}

// warnOfShortFile explains why a log file does not account for a client's failure. warnOfUnreadLogs does that for the proxies' logs.
func (s *signFinder) warnOfShortFile(t *target, c *client, observed []dependency.Observation) {
	_, isAcknowledged := t.acknowledgment(c, s.currentUnknown())
	if !isAcknowledged && slices.ContainsFunc(observed, isFromLogFile) && !s.hasDayOfLogs(c) {
		s.warnf("The access log of %s covers less than a day, so it cannot explain all of its failures. Export a longer period.", c.id())
	}
}

func (dc *dailyCheck) addNote(note TrafficNote) {
	if !slices.Contains(dc.signs.Notes, note) {
		dc.signs.Notes = append(dc.signs.Notes, note)
	}
}

// addUnnamed reports traffic to an address, or to ignore.Unknown, unless the Sidecar acknowledges it.
func (dc *dailyCheck) addUnnamed(t *target, c *client, u UnnamedTraffic, sent sentTraffic) {
	u.Finding = dc.findingOf(t, c.id())
	if entry, found := t.acknowledgment(c, sent); found {
		destination := withPort(sent.destination, sent.port)
		if sent.destination == ignore.Unknown { // the entry can have a port that the metrics lack
			destination = entry.Destination
		}
		dc.addAcknowledged(AcknowledgedTraffic{u.Finding, destination, entry.Reason})
		return
	}
	u.Selector = labels.Set(c.selector).String()
	if u.Selector == "" {
		u.Selector = labels.Set(commonLabels(c)).String()
	}
	isSame := func(other UnnamedTraffic) bool {
		return other.Finding == u.Finding && other.Unanswered == u.Unanswered && other.DeniedBy == u.DeniedBy && other.Address == u.Address
	}
	if slices.ContainsFunc(dc.report.Signs.Unnamed, isSame) {
		return
	}
	dc.report.Signs.Unnamed = append(dc.report.Signs.Unnamed, u)
	dc.offerAnnotation(t, u.Finding, c.id(), sent)
	if dc.CheckOnly {
		dc.block(UnnamedHostGap, u.Sidecar, u.String()+". Its Sidecar might omit a host that it needs.")
	} else {
		dc.warnf("%s. To find the host, run suggest --check.", u)
	}
}

func (u UnnamedTraffic) String() string {
	if u.Address != "" {
		return u.Client + " sends passthrough or black hole traffic to " + u.Address + ", which might be the address of " +
			examples(u.Candidates)
	}
	if u.DeniedBy != "" {
		return u.DeniedBy + " " + denialText(u.Since) + " plaintext requests, which might be the passthrough traffic of " +
			u.Client + sinceText(u.Since)
	}
	if u.Unanswered && u.Since == "" {
		return u.Client + " sends traffic to an unnamed host, and gets no response (the failure is as old as the data)"
	}
	if u.Unanswered {
		return u.Client + " began to send traffic to an unnamed host, and gets no response" + sinceText(u.Since)
	}
	return u.Client + " began to send passthrough or black hole traffic to an unnamed host" + sinceText(u.Since) +
		", and the data does not show whether it gets responses"
}
