package calls

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
)

// ExternalAddressHeader carries the client address. A gateway overwrites any value that the client sends.
const ExternalAddressHeader = "x-envoy-external-address"

const (
	clientCertHeader   = "x-forwarded-client-cert"
	requestIDHeader    = "x-request-id"
	attemptCountHeader = "x-envoy-attempt-count"
	originalPathHeader = "x-envoy-original-path"
	originalHostHeader = "x-envoy-original-host"
)

// Placeholders for values that differ between requests or certificates.
const (
	generatedRequestID = "00000000-0000-4000-8000-000000000000"
	otherRequestID     = "ffffffff-ffff-4fff-bfff-ffffffffffff"
	certificateHash    = "Hash=0000000000000000000000000000000000000000000000000000000000000000"
)

// unknownAddress stands for the client address in headers if that address is unknown.
var unknownAddress = netip.Addr{}.String()

// managedNames has the canonical spelling of each header that Envoy sets without being configured to.
var managedNames, managedLowercase = func() (canonical, lowercase map[string]string) {
	canonical, lowercase = map[string]string{}, map[string]string{}
	for _, name := range []string{
		"x-forwarded-for", "x-forwarded-proto", ExternalAddressHeader, "x-envoy-internal", clientCertHeader, requestIDHeader,
		attemptCountHeader, originalPathHeader, originalHostHeader,
	} {
		canonical[name], lowercase[http.CanonicalHeaderKey(name)] = http.CanonicalHeaderKey(name), name
	}
	return canonical, lowercase
}()

// ManagedHeader reports whether Envoy sets a header by itself. The name must be lowercase.
func ManagedHeader(name string) bool { return managedNames[name] != "" }

// UnpredictableHeader reports whether a forwarded header has a value that the configuration does not determine.
// The name must be lowercase.
func UnpredictableHeader(name, value string) bool {
	return name == attemptCountHeader || ManagedHeader(name) &&
		(value == generatedRequestID || strings.Contains(value, certificateHash) || strings.Contains(value, unknownAddress))
}

// lowercaseName and canonicalName avoid an allocation for the headers that every request has.
func lowercaseName(name string) string {
	if known := managedLowercase[name]; known != "" {
		return known
	}
	return strings.ToLower(name)
}

func canonicalName(name string) string {
	if known := managedNames[name]; known != "" {
		return known
	}
	return http.CanonicalHeaderKey(name)
}

// The headers that the connection manager removes: always, from external requests, and from external requests at the edge.
var (
	hopByHopHeaders = []string{"keep-alive", "proxy-connection", "transfer-encoding", "x-envoy-internal"}
	internalHeaders = strings.Fields(`x-envoy-retriable-status-codes x-envoy-retriable-header-names x-envoy-retry-on x-envoy-retry-grpc-on
		x-envoy-max-retries x-envoy-upstream-alt-stat-name x-envoy-upstream-rq-timeout-ms x-envoy-upstream-rq-per-try-timeout-ms
		x-envoy-upstream-rq-timeout-alt-response x-envoy-expected-rq-timeout-ms x-envoy-force-trace x-envoy-ip-tags x-envoy-original-url
		x-envoy-hedge-on-per-try-timeout`)
	edgeHeaders = []string{
		"x-envoy-decorator-operation", "x-envoy-downstream-service-cluster", "x-envoy-downstream-service-node",
		originalPathHeader, originalHostHeader,
	}
)

// manageHeaders removes and adds headers as the connection manager does before any filter runs
// (mutateRequestHeaders in Envoy's source/common/http/conn_manager_utility.cc). routes can be nil.
func (w *walk) manageHeaders(hcm *hcmv3.HttpConnectionManager, routes *routev3.RouteConfiguration, r *request) {
	r.internal = w.forwarded(hcm, r)
	edge, upgrade := hcm.GetUseRemoteAddress().GetValue() && !r.internal, r.upgrade() != ""
	for name, value := range r.headers {
		isName := func(other string) bool { return strings.EqualFold(name, other) }
		switch {
		case name == "te" && strings.Contains(value, "trailers"):
			r.headers[name] = "trailers"
		case name == "te", !upgrade && (name == "connection" || name == "upgrade"), slices.Contains(hopByHopHeaders, name),
			!r.internal && (slices.Contains(internalHeaders, name) || slices.ContainsFunc(routes.GetInternalOnlyHeaders(), isName)),
			edge && slices.Contains(edgeHeaders, name):
			delete(r.headers, name)
		}
	}
	if r.internal {
		r.headers["x-envoy-internal"] = "true"
	} else if edge {
		r.headers[ExternalAddressHeader] = r.remote.String()
	}
	w.forwardedProtocol(hcm, r)
	if via := hcm.GetVia(); via != "" {
		r.headers["via"] = strings.TrimPrefix(r.headers["via"]+", "+via, ", ")
	}
	if generate := hcm.GetGenerateRequestId(); (generate == nil || generate.GetValue()) &&
		(r.headers[requestIDHeader] == "" || edge && !hcm.GetPreserveExternalRequestId()) {
		r.headers[requestIDHeader] = generatedRequestID
	}
	w.forwardClientCert(hcm, r)
}

// forwarded finds the client's address, and appends the peer's address to X-Forwarded-For. It reports whether the request is
// internal (Envoy docs, http_conn_man/headers: x-forwarded-for).
func (w *walk) forwarded(hcm *hcmv3.HttpConnectionManager, r *request) (internal bool) {
	const name = "x-forwarded-for"
	peer, received := w.remote(nil), r.headers[name]
	r.remote = peer
	hops, usesPeer := int(hcm.GetXffNumTrustedHops()), hcm.GetUseRemoteAddress().GetValue()
	direct := received == "" // the client is the only address on the way
	if !usesPeer {
		hops, direct = hops+1, received != "" && !strings.Contains(received, ",")
	}
	if hops > 0 && received != "" {
		if list := strings.Split(received, ","); len(list) >= hops {
			// Envoy uses the peer's address if the entry is not an address.
			entry := strings.TrimSpace(list[len(list)-hops])
			if address, err := netip.ParseAddr(entry); err == nil || entry == unknownAddress {
				r.remote = address
			}
		}
	}
	if usesPeer && !hcm.GetSkipXffAppend() {
		r.headers[name] = strings.TrimPrefix(received+","+peer.String(), ",")
	}
	return direct && slices.ContainsFunc(hcm.GetInternalAddressConfig().GetCidrRanges(), func(cidr *corev3.CidrRange) bool {
		return inRange(cidr, r.remote)
	})
}

// forwardedProtocol sets the scheme and X-Forwarded-Port. A proxy at the edge overwrites them unless it trusts an earlier one.
func (w *walk) forwardedProtocol(hcm *hcmv3.HttpConnectionManager, r *request) {
	trusts := !hcm.GetUseRemoteAddress().GetValue() || hcm.GetXffNumTrustedHops() > 0
	if r.scheme = "http"; w.peer != nil {
		r.scheme = "https"
	}
	if given := r.headers["x-forwarded-proto"]; given != "" && trusts {
		r.scheme = strings.ToLower(given)
	}
	if hcm.GetAppendXForwardedPort() && (!trusts || r.headers["x-forwarded-port"] == "") {
		r.headers["x-forwarded-port"] = strconv.Itoa(int(w.call.Destination.Port()))
	}
}

// forwardClientCert sets X-Forwarded-Client-Cert.
func (w *walk) forwardClientCert(hcm *hcmv3.HttpConnectionManager, r *request) {
	mode := hcm.GetForwardClientCertDetails()
	switch {
	case mode == hcmv3.HttpConnectionManager_ALWAYS_FORWARD_ONLY:
	case w.call.Tunnel != nil: // ambient mode has its own filter for this header
	case mode == hcmv3.HttpConnectionManager_SANITIZE || w.peer == nil || !w.peer.Certificate:
		delete(r.headers, clientCertHeader)
	case mode == hcmv3.HttpConnectionManager_APPEND_FORWARD && r.headers[clientCertHeader] != "":
		r.headers[clientCertHeader] += "," + clientCertElement(hcm.GetSetCurrentClientCertDetails(), w.call.Receiver, w.peer.Identity)
	case mode != hcmv3.HttpConnectionManager_FORWARD_ONLY:
		r.headers[clientCertHeader] = clientCertElement(hcm.GetSetCurrentClientCertDetails(), w.call.Receiver, w.peer.Identity)
	}
}

// clientCertElement describes a certificate that istiod issued, which has an empty subject.
func clientCertElement(details *hcmv3.HttpConnectionManager_SetCurrentClientCertDetails, server, client string) string {
	var subject, uri string
	if details.GetSubject().GetValue() {
		subject = `;Subject=""`
	}
	if details.GetUri() {
		uri = ";URI="
	} else {
		client = ""
	}
	return "By=" + cmp.Or(server, Unknown) + ";" + certificateHash + subject + uri + client
}
