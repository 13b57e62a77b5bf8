package traffic

import (
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// Use is what a record means in one mesh.
type Use struct {
	// Hosts are the names that the client might have used, the most likely first. It is empty if the record shows no
	// dependency: the proxy selected no service, or the client's own series names the service more precisely.
	Hosts []string
	// Age and Idle are the times from the first and from the last occurrence to the end of the data, if they are known.
	Age, Idle time.Duration
	// End is the time at which the traffic was last sent, at the latest. It is zero if Undated is true.
	End time.Time
	// Undated is true if a file has the record without dates. Age is then a lower bound.
	Undated bool
	// Plaintext is true if a server received the traffic without mutual TLS.
	Plaintext bool
	// OnlyPlaintext is true if a server never received it with mutual TLS.
	OnlyPlaintext bool
	// Logged is true if an access log has the record.
	Logged bool
	// Listed is true if a CSV file has the record.
	Listed bool
	// BlackHole is true if the metrics show that the client's proxy blocked the traffic.
	BlackHole bool
	// Activity is zero for data without dates.
	Activity Activity
	// Quiet is the time for which no passthrough or black hole traffic was sent before the end of the data, at least.
	Quiet time.Duration
	// Answered is true if passthrough traffic got a response on the last day on which it was sent. It is false for data without dates.
	Answered bool
	// ResponseUnknown is true if only access logs have the passthrough traffic, and their format does not show whether it got a response.
	ResponseUnknown bool
	// LoggedBlackHole is true if an access log shows that the client's proxy blocked the traffic.
	LoggedBlackHole bool
	// Address is the IP address of logged passthrough traffic. It is empty if the logs have several.
	Address string
}

// Use interprets a record of the data.
func (c *Coverage) Use(r *Record) Use {
	u := Use{Hosts: c.hostsOf(r), BlackHole: r.blackHole, Activity: activityOf(r, c.end)}
	var observed period
	var addresses []string
	onlyLogged := true
	for _, seen := range r.sightings {
		observed = observed.union(seen.period)
		withoutIdentity := r.client() == UnknownClient && seen.security != mutualTLS
		u.Plaintext = u.Plaintext || r.DestinationOnly && (seen.security == plaintext || withoutIdentity)
		u.Undated = u.Undated || seen.period.dates.IsZero() || seen.period.undated > 0
		u.Listed = u.Listed || seen.source.format == csvFormat
		u.Logged = u.Logged || seen.source.format == logFormat
		u.LoggedBlackHole = u.LoggedBlackHole || seen.response == blockedByProxy
		onlyLogged = onlyLogged && seen.source.format == logFormat
		if seen.address != "" {
			addresses = append(addresses, seen.address)
		}
	}
	if len(slices.Compact(addresses)) == 1 {
		u.Address = addresses[0]
	}
	lacksResponse := func(seen sighting) bool { return seen.response == unknownResponse }
	u.ResponseUnknown = r.Passthrough && onlyLogged && slices.ContainsFunc(r.sightings, lacksResponse)
	u.OnlyPlaintext = u.Plaintext && !slices.ContainsFunc(r.sightings, func(seen sighting) bool { return seen.security == mutualTLS })
	u.Age = observed.age(c.end)
	if !u.Undated {
		u.End = observed.dates.End()
		u.Idle = max(c.end.Sub(u.End), 0)
	}
	if !u.Undated && r.Passthrough {
		u.End, u.Quiet, u.Answered = c.lastPassthrough(r)
	}
	return u
}

// hostsOf returns Use.Hosts. Without a mesh, c is nil.
func (c *Coverage) hostsOf(r *Record) []string {
	switch {
	case r.unrouted && !r.Passthrough:
		return nil
	case c == nil:
	case r.unrouted:
		return c.hostsOfUnrouted(r)
	case r.DestinationOnly:
		return c.hostsOfServer(r)
	case r.Passthrough:
		return []string{c.hostOfPassthrough(r)}
	}
	return []string{r.Host}
}

// hostsOfUnrouted handles a connection without a Service. Envoy has rejected it, but ztunnel forwards it to its address.
func (c *Coverage) hostsOfUnrouted(r *Record) []string {
	if client := c.clientOf(r); c.proxies[client] != nil {
		return nil
	}
	hosts := []string{r.Host}
	for _, svc := range c.servicesOfServer(r) {
		if svc.Headless() && !slices.Contains(hosts, svc.Host) {
			hosts = append(hosts, svc.Host)
		}
	}
	return hosts
}

func (c *Coverage) hostsOfServer(r *Record) []string {
	others := c.sharingPort(r.Host)
	client := c.clientOf(r)
	namedByClient := func(host string) bool { return c.ownHosts()[[2]string{client, naming.ShortName(host)}] }
	switch {
	case len(others) == 0, namedByClient(r.Host):
		return []string{r.Host}
	case slices.ContainsFunc(others, namedByClient):
		return nil
	}
	return append([]string{r.Host}, others...)
}

func (c *Coverage) findOwnHosts() map[[2]string]bool {
	own := map[[2]string]bool{}
	for i := range c.seen.records {
		if r := &c.seen.records[i]; !r.DestinationOnly {
			client := c.clientOf(r)
			namespace, _, _ := strings.Cut(client, "/")
			own[[2]string{client, naming.ShortName(r.Host)}] = true
			own[[2]string{client, r.Host + "." + namespace}] = true
		}
	}
	return own
}

// hostOfPassthrough uses the logged address if the Host header or SNI is not the name of a service.
func (c *Coverage) hostOfPassthrough(r *Record) string {
	client := c.clientOf(r)
	namespace, _, _ := strings.Cut(client, "/")
	resolves := func(name string) bool { return len(c.names.Destination(name, r.Port, namespace).Hosts) > 0 }
	for _, seen := range r.sightings {
		if seen.address != "" && !resolves(r.Host) && resolves(seen.address) {
			return seen.address
		}
	}
	return r.Host
}
