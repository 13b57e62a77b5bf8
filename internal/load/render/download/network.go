package download

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"oras.land/oras-go/v2/registry/remote/retry"
)

const (
	connectTimeout  = 10 * time.Second
	responseTimeout = 30 * time.Second
)

func sameHost(a, b *url.URL) bool {
	port := func(u *url.URL) string {
		if u.Port() == "443" && u.Scheme != "http" || u.Port() == "80" && u.Scheme == "http" {
			return ""
		}
		return u.Port()
	}
	return strings.EqualFold(a.Hostname(), b.Hostname()) && port(a) == port(b)
}

func sameOrigin(a, b *url.URL) bool { return a.Scheme == b.Scheme && sameHost(a, b) }

// network makes connections. It resolves each name once, so a connection goes to the addresses that were checked.
type network struct {
	// Tests replace these fields. The zero values use the system.
	lookUp  func(ctx context.Context, host string) ([]netip.Addr, error)
	dial    func(ctx context.Context, network, address string) (net.Conn, error)
	maxWait time.Duration

	addresses  once[string, []netip.Addr]
	transports once[*tls.Config, http.RoundTripper]
	policies   once[string, retry.Policy] // by host
}

func (n *network) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	return n.addresses.get(strings.ToLower(host), func() ([]netip.Addr, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTimeout) // other requests share the result
		defer cancel()
		if n.lookUp != nil {
			return n.lookUp(ctx, host)
		}
		addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		if lookup, ok := errors.AsType[*net.DNSError](err); ok { // its details differ between attempts
			err = &net.DNSError{Err: "cannot resolve the host name", Name: host, IsNotFound: lookup.IsNotFound}
		}
		return addresses, err
	})
}

func (n *network) connect(ctx context.Context, protocol, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	addresses, err := n.resolve(ctx, host)
	dial := n.dial
	if dial == nil { // an unreachable address must leave time for the others
		dial = (&net.Dialer{Timeout: connectTimeout / time.Duration(min(max(len(addresses), 1), 4))}).DialContext
	}
	for _, ip := range addresses {
		var connection net.Conn
		if connection, err = dial(ctx, protocol, net.JoinHostPort(ip.Unmap().String(), port)); err == nil {
			return connection, nil
		}
	}
	return nil, err
}

// send retries a request after temporary errors.
func (n *network) send(request *http.Request, config *tls.Config) (*http.Response, error) {
	policy, _ := n.policies.get(request.URL.Host, func() (retry.Policy, error) {
		return &retryPolicy{maxWait: cmp.Or(n.maxWait, 15*time.Second)}, nil
	})
	transport, _ := n.transports.get(config, func() (http.RoundTripper, error) {
		return &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: n.connect, TLSClientConfig: config,
			TLSHandshakeTimeout: connectTimeout, ResponseHeaderTimeout: responseTimeout, IdleConnTimeout: responseTimeout,
			MaxIdleConnsPerHost: MaxParallel,
		}, nil
	})
	response, err := (&retry.Transport{Policy: func() retry.Policy { return policy }, Base: transport}).RoundTrip(request)
	return response, WithoutResponse(err)
}

// malformedResponse matches the errors in which net/http quotes what a server sent. They have no types.
var malformedResponse = regexp.MustCompile(`malformed (HTTP|MIME)|bad Content-Length|transfer encoding|Content-Length headers`)

// WithoutResponse replaces an error of an HTTP transport that quotes the response.
func WithoutResponse(err error) error {
	if err != nil && malformedResponse.MatchString(err.Error()) {
		return errors.New("the server's response is not valid HTTP")
	}
	return err
}

// client returns an HTTP client for a repository. The referrer is the server that supplied the URLs to request.
func (n *network) client(repository, referrer *url.URL, login login) *http.Client {
	return &http.Client{Transport: roundTripper(func(request *http.Request) (*http.Response, error) {
		from := referrer
		if request.Response != nil {
			from = request.Response.Request.URL
		} else if sameHost(request.URL, repository) {
			from = repository
		}
		if err := n.checkRedirect(request.Context(), from, request.URL); err != nil {
			return nil, err
		}
		request = request.Clone(request.Context())
		request.Header.Set("User-Agent", "mesh-audit")
		request.Header.Del("Referer") // can contain an access token
		if !sameOrigin(request.URL, repository) && (!login.passToArchives || request.Response != nil) {
			return n.send(request, nil)
		}
		if login.username != "" && request.Header.Get("Authorization") == "" {
			request.SetBasicAuth(login.username, login.password)
		}
		return n.send(request, login.tls)
	})}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }

var errPrivateAddress = errors.New("a public host must not redirect to a private address")

// checkRedirect keeps a public server from directing requests into the user's network.
// A name that does not resolve counts as public: only an HTTP proxy can reach it.
func (n *network) checkRedirect(ctx context.Context, from, to *url.URL) error {
	if sameHost(from, to) {
		return nil
	}
	targets, _ := n.resolve(ctx, to.Hostname())
	if !slices.ContainsFunc(targets, isPrivate) {
		return nil
	}
	sources, _ := n.resolve(ctx, from.Hostname())
	if len(sources) > 0 && !slices.ContainsFunc(sources, func(ip netip.Addr) bool { return !isPrivate(ip) }) {
		return nil
	}
	return fmt.Errorf("%s redirects to %s, but %w", from.Host, to.Host, errPrivateAddress)
}

// specialRanges are the other unicast ranges of the IANA special-purpose registries that can lead to internal services.
var specialRanges = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("192.0.0.0/24"),
	netip.MustParsePrefix("198.18.0.0/15"), netip.MustParsePrefix("240.0.0.0/4"), netip.MustParsePrefix("64:ff9b:1::/48"),
	netip.MustParsePrefix("fec0::/10"),
	netip.MustParsePrefix("168.63.129.16/32"), // Azure's platform services
}

var nat64 = netip.MustParsePrefix("64:ff9b::/96")

func isPrivate(ip netip.Addr) bool {
	if ip = ip.Unmap().WithZone(""); nat64.Contains(ip) {
		ip = netip.AddrFrom4([4]byte(ip.AsSlice()[12:]))
	}
	return !ip.IsGlobalUnicast() || ip.IsPrivate() || slices.ContainsFunc(specialRanges, func(p netip.Prefix) bool { return p.Contains(ip) })
}
