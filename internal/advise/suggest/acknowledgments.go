package suggest

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// AcknowledgedTraffic is a finding that does not fail the check, because the Sidecar's annotation has an entry for it.
type AcknowledgedTraffic struct {
	Finding
	// A host, an IP address or "unknown", with the port if the data shows it.
	// An entry for "unknown" also silences the client's later outages that nothing names.
	Destination string `json:"destination"`
	Reason      string `json:"reason"`
}

// Annotation acknowledges the findings of one Sidecar.
type Annotation struct {
	Finding
	// The clients that get a new entry, as "namespace/workload". "client" is the first of them.
	Clients []string `json:"clients,omitempty"`
	// The line for the Sidecar's metadata.annotations. It includes the existing entries.
	Line string `json:"line"`
	// True if the Sidecar has the annotation, so that the line replaces it.
	Replaces bool `json:"replaces,omitempty"`
	// True if the line has an entry for an unknown destination.
	Unknown bool `json:"unknown,omitempty"`
	// True if the line has a new entry that covers only traffic that has ended.
	Ended bool `json:"ended,omitempty"`

	value               string
	unknownDestinations []string
}

// UnknownDestinations returns the destinations of the line's new entries that name no host: "unknown", with or without a port.
func (a Annotation) UnknownDestinations() []string { return a.unknownDestinations }

// sentTraffic is what one entry acknowledges for a client.
type sentTraffic struct {
	destination string
	port        int
	end         time.Time     // see traffic.Use.End
	quiet       time.Duration // from then to the end of the data
}

// trafficTo combines the records of one destination.
func trafficTo(destination string, port int, uses []dependency.Record) sentTraffic {
	sent := sentTraffic{destination: destination, port: port}
	for i := range uses {
		use := &uses[i]
		if use.End.IsZero() {
			return sentTraffic{destination: destination, port: port}
		}
		if use.End.After(sent.end) {
			sent.end = use.End
			sent.quiet = use.Idle
			if use.Passthrough {
				sent.quiet = use.Quiet
			}
		}
	}
	return sent
}

// currentUnknown is traffic without a host that has not ended.
func (s *signFinder) currentUnknown() sentTraffic {
	return sentTraffic{destination: ignore.Unknown, end: s.end}
}

// lastDayOf returns the last day that an entry needs to cover, or zero if the traffic has not ended.
func (dc *dailyCheck) lastDayOf(sent sentTraffic) time.Time {
	quiet := sent.quiet
	if dc.Logs != nil { // the logs reach to the present, even if their last line is older
		quiet = max(quiet, time.Since(sent.end))
	}
	if sent.end.IsZero() || quiet < timeline.Day {
		return time.Time{}
	}
	last := sent.end.Add(-time.Nanosecond).UTC().Truncate(timeline.Day)
	if quiet >= 2*timeline.Day { // a run at another time of day can assign the same traffic to the next date
		return last.Add(timeline.Day)
	}
	return last
}

// acknowledgment returns the entry for a client's traffic to a destination. A Sidecar must apply to the target.
func (t *target) acknowledgment(c *client, to sentTraffic) (ignore.Entry, bool) {
	for _, name := range c.names() {
		if entry, found := ignore.Find(t.applied.Annotations[result.IgnoreAnnotation], name, to.destination, to.port, to.end); found {
			return entry, true
		}
	}
	return ignore.Entry{}, false
}

// hasAddressEntry reports whether a client has an entry for some IP address on a port, in its Sidecar or in the offered annotation.
func (dc *dailyCheck) hasAddressEntry(t *target, c *client, port int) bool {
	annotation := t.applied.Annotations[result.IgnoreAnnotation]
	if i := dc.offerFor(dc.findingOf(t, c.id()).Sidecar); i >= 0 {
		annotation = dc.signs.Annotations[i].value
	}
	return slices.ContainsFunc(ignore.Parse(annotation), func(e ignore.Entry) bool {
		address, err := netip.ParseAddrPort(e.Destination)
		return err == nil && int(address.Port()) == port && slices.Contains(c.names(), e.Client)
	})
}

// offerFor returns the position of a Sidecar in Signs.Annotations, or -1.
func (dc *dailyCheck) offerFor(sidecar result.Ref) int {
	return slices.IndexFunc(dc.signs.Annotations, func(a Annotation) bool { return a.Sidecar == sidecar })
}

// names returns each "namespace/workload" by which an entry can refer to the client.
func (c *client) names() []string {
	names := []string{c.id()}
	for _, id := range c.ids {
		names = append(names, id.String())
	}
	return names
}

func (dc *dailyCheck) addAcknowledged(a AcknowledgedTraffic) {
	if !slices.Contains(dc.signs.Acknowledged, a) {
		dc.signs.Acknowledged = append(dc.signs.Acknowledged, a)
	}
}

// offerAnnotation adds an entry to the line for a finding's Sidecar, whose annotation can have only one value.
func (dc *dailyCheck) offerAnnotation(t *target, f Finding, client string, sent sentTraffic) {
	if !dc.CheckOnly {
		return
	}
	i := dc.offerFor(f.Sidecar)
	if i < 0 {
		i = len(dc.signs.Annotations)
		existing, replaces := t.applied.Annotations[result.IgnoreAnnotation]
		dc.signs.Annotations = append(dc.signs.Annotations, Annotation{Finding: f, Replaces: replaces, value: existing})
	}
	a := &dc.signs.Annotations[i]
	entry := ignore.Entry{
		Client: client, Destination: withPort(sent.destination, sent.port), Until: dc.lastDayOf(sent), Reason: "expected traffic",
	}
	if !entry.Until.IsZero() {
		entry.Reason = "no longer sent"
		a.Ended = true
	}
	_, isCovered := ignore.Find(a.value, client, sent.destination, sent.port, sent.end)
	if !isCovered || a.Line == "" {
		a.value = ignore.Append(a.value, entry)
		if sent.destination == ignore.Unknown && !slices.Contains(a.unknownDestinations, entry.Destination) {
			a.unknownDestinations = append(a.unknownDestinations, entry.Destination)
		}
	}
	if !slices.Contains(a.Clients, f.Client) {
		a.Clients = append(a.Clients, f.Client)
	}
	a.Line = result.IgnoreAnnotation + ": " + strconv.Quote(a.value)
	a.Unknown = a.Unknown || sent.destination == ignore.Unknown
}

// withPort omits the port if it is unknown.
func withPort(host string, port int) string {
	if port == 0 {
		return host
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
