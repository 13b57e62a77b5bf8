package download

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var hostPattern = regexp.MustCompile(`^(?:git::)?(?:[a-z][a-z0-9+.-]*://)?(?:[^/?#]*@)?(\[[0-9a-f:.]+\]|[\w.-]+)(:\d+)?(?:[/:?#]|$)`)

// Host returns the host of a URL, Git address or host name, with its port unless that is 80 or 443. It is empty if there is none.
func Host(address string) string {
	match := hostPattern.FindStringSubmatch(strings.ToLower(address))
	switch {
	case match == nil:
		return ""
	case match[2] == ":80" || match[2] == ":443":
		return match[1]
	}
	return match[1] + match[2]
}

// Hosts records the hosts that a revision uses, and decides which of them may be contacted. A nil value allows every host.
type Hosts struct {
	Known []string // in the form that Host returns
	// Trusted makes every host that the revision uses a known host.
	Trusted bool

	used sync.Map
}

// Use records the host of a URL.
func (h *Hosts) Use(address string) {
	if host := Host(address); h != nil && host != "" && strings.ContainsAny(address, "/:") {
		h.used.Store(host, true)
	}
}

// Allowed returns the known hosts, in order.
func (h *Hosts) Allowed() []string {
	if h == nil {
		return nil
	}
	hosts := slices.Clone(h.Known)
	if h.Trusted {
		h.used.Range(func(host, _ any) bool { hosts = append(hosts, host.(string)); return true })
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// Check returns an error if the host of a URL must not be contacted.
func (h *Hosts) Check(address string) error {
	if host := Host(address); h != nil && !h.Trusted && !slices.Contains(h.Known, host) {
		return &UnknownHostError{host}
	}
	return nil
}

// UnknownHostError reports a host that must not be contacted.
type UnknownHostError struct{ host string }

// Message returns the problem, and the step that allows the host.
func (e *UnknownHostError) Message() effect.Message {
	return effect.Problem("--allow-network=known does not allow the host %s", e.host).
		Next("Allow the host with --known-host %s, or merge a change that adds it to known-host in .mesh-audit.yaml", e.host)
}

func (e *UnknownHostError) Error() string { return e.Message().String() }

// OnlyHosts returns a transport that contacts only the listed hosts, and the public addresses that they redirect to.
func OnlyHosts(hosts []string) http.RoundTripper {
	n := &network{}
	return roundTripper(func(request *http.Request) (*http.Response, error) {
		if host := Host(request.URL.Scheme + "://" + request.URL.Host); request.Response == nil && !slices.Contains(hosts, host) {
			return nil, &UnknownHostError{host}
		}
		return n.client(request.URL, request.URL, login{}).Transport.RoundTrip(request)
	})
}
