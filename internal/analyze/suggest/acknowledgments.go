package suggest

import (
	"net"
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/ignore"
)

// AcknowledgedTraffic is a finding that does not fail the check, because the Sidecar's annotation has an entry for it.
type AcknowledgedTraffic struct {
	Finding
	// A host or IP address, with the port if the data shows it, or "unknown".
	// An entry for "unknown" also silences the client's later outages that nothing names.
	Destination string `json:"destination"`
	Reason      string `json:"reason"`
}

// Annotation acknowledges the findings of one client.
type Annotation struct {
	Finding
	// The line for the Sidecar's metadata.annotations. It includes the existing entries.
	Line string `json:"line"`
	// True if the Sidecar has the annotation, so that the line replaces it.
	Replaces bool `json:"replaces,omitempty"`
	// True if the line has an entry for an unknown destination.
	Unknown bool `json:"unknown,omitempty"`

	value string
}

// acknowledgment returns the entry for a client's traffic to a destination. A Sidecar must apply to the target.
func (t *target) acknowledgment(c *client, destination string, port int) (ignore.Entry, bool) {
	for _, name := range c.names() {
		if entry, found := ignore.Find(t.applied.Annotations[result.IgnoreAnnotation], name, destination, port); found {
			return entry, true
		}
	}
	return ignore.Entry{}, false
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

// offerAnnotation adds an entry to the line for a finding's client. A port scan thus needs only one line.
func (dc *dailyCheck) offerAnnotation(t *target, f Finding, client, destination string, port int) {
	if !dc.CheckOnly {
		return
	}
	i := slices.IndexFunc(dc.signs.Annotations, func(a Annotation) bool { return a.Finding == f })
	if i < 0 {
		i = len(dc.signs.Annotations)
		existing, replaces := t.applied.Annotations[result.IgnoreAnnotation]
		dc.signs.Annotations = append(dc.signs.Annotations, Annotation{Finding: f, Replaces: replaces, value: existing})
	}
	a := &dc.signs.Annotations[i]
	if _, found := ignore.Find(a.value, client, destination, port); !found || a.Line == "" {
		a.value = ignore.Append(a.value, ignore.Entry{Client: client, Destination: withPort(destination, port), Reason: "expected traffic"})
	}
	a.Line = result.IgnoreAnnotation + ": " + strconv.Quote(a.value)
	a.Unknown = a.Unknown || destination == ignore.Unknown
}

// withPort omits the port if it is unknown.
func withPort(host string, port int) string {
	if port == 0 {
		return host
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// inheritAcknowledgments copies the entries of a new Sidecar's clients from the Sidecar that applies to them today.
func (d *draft) inheritAcknowledgments() {
	applied := d.target.applied
	if applied == nil || applied.Key() == d.sidecar.Key() {
		return
	}
	entries := slices.DeleteFunc(ignore.Parse(applied.Annotations[result.IgnoreAnnotation]), func(e ignore.Entry) bool {
		return !slices.ContainsFunc(d.clients, func(c *client) bool { return slices.Contains(c.names(), e.Client) })
	})
	if len(entries) > 0 {
		d.sidecar.Annotations = map[string]string{result.IgnoreAnnotation: ignore.Append("", entries...)}
	}
}
