package dataplane

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// RedirectLoop is the reason for a redirect after which the client never stops being redirected.
const RedirectLoop Reason = result.RedirectLoop

// maxRedirects is the number of redirects that a browser follows (Fetch Standard, HTTP-redirect fetch).
const maxRedirects = 20

// followRedirects sets the Target of a path that ends in a redirect, and rejects the path if the redirects never end.
//
// A fingerprint does not cover the other hosts and ports in a chain of redirects. A change that closes
// a loop is found at the member of the loop that it changes.
func (n *Network) followRedirects(r Request, p *Path) {
	last := p
	for range maxRedirects {
		next, ok := redirected(r, last)
		if !ok {
			return
		}
		paths, err := n.traceOnce(next)
		if err != nil || !strings.EqualFold(next.Host, r.Host) && !hasExactVirtualHost(&paths[0], next.Host) {
			return // the other host is probably served elsewhere
		}
		// If only some of the requests are redirected again, the client eventually gets another response.
		r, last = next, &paths[max(0, slices.IndexFunc(paths, func(p Path) bool { return p.Outcome.Location == "" }))]
		if p.Target = last; last.Outcome.Location == "" {
			return
		}
	}
	p.Outcome.Fate, p.Outcome.Reason, p.Outcome.Details = Rejected, RedirectLoop, "redirect loop"
}

var defaultPorts = map[string]string{string(HTTP): "80", string(HTTPS): "443"}

// redirected returns the request that a client sends after a redirect.
func redirected(r Request, p *Path) (Request, bool) {
	location, err := url.Parse(p.Outcome.Location)
	if err != nil || defaultPorts[location.Scheme] == "" {
		return r, false
	}
	next := r
	next.Scheme, next.Path, next.Header = Scheme(location.Scheme), location.RequestURI(), r.Header.Clone()
	if next.Port, err = strconv.Atoi(cmp.Or(location.Port(), defaultPorts[location.Scheme])); err != nil {
		return r, false
	}
	if !strings.EqualFold(location.Hostname(), (&url.URL{Host: r.Authority()}).Hostname()) {
		next.Host, next.SNI = location.Hostname(), ""
		next.Header.Del("Host")
	} else if next.Header.Get("Host") != "" {
		next.Header.Set("Host", location.Host)
	}
	next.Header.Del("X-Forwarded-Proto") // a load balancer sets these for each request
	next.Header.Del("X-Forwarded-Port")
	if status := p.Outcome.Status; status == http.StatusSeeOther || r.Method == http.MethodPost && status < http.StatusSeeOther {
		next.Method = ""
	}
	return next, true
}

// hasExactVirtualHost reports whether the first proxy on a path lists a host by name, as opposed to matching it with a wildcard.
func hasExactVirtualHost(p *Path, host string) bool {
	for proxy := range p.Proxies() {
		step := proxy.Envoy.At(calls.VirtualHost)
		if step == nil {
			break
		}
		virtualHost, ok := step.Message.(interface{ GetDomains() []string })
		return ok && slices.ContainsFunc(virtualHost.GetDomains(), func(domain string) bool { return strings.EqualFold(domain, host) })
	}
	return false
}
