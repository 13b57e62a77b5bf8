package traffic

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	// labeledAddress matches a field for %UPSTREAM_HOST%, %UPSTREAM_REMOTE_ADDRESS% or %DOWNSTREAM_LOCAL_ADDRESS%, in JSON or logfmt.
	labeledAddress = regexp.MustCompile(
		`(?i)(?:upstream(?:[_.-]?remote)?(?:[_.-]?(?:host|addr|address))?|downstream[_.-]?local[_.-]?addr(?:ess)?)"?\s*[:=]\s*"?` + socketAddress)
	anyAddress = regexp.MustCompile(socketAddress)
	// labeledBytes and labeledStatus match the fields for %BYTES_SENT% and %RESPONSE_CODE%.
	labeledBytes  = regexp.MustCompile(`(?i)\bbytes[_.-]?sent"?\s*[:=]\s*"?(\d+)`)
	labeledStatus = regexp.MustCompile(`(?i)\b(?:response[_.-]?code|status(?:[_.-]?code)?)"?\s*[:=]\s*"?(\d+)`)
	// connectionFailure matches the values of %RESPONSE_FLAGS% for a connection that was never established.
	connectionFailure = regexp.MustCompile(`\b(?:UF|URX)\b`)
)

const socketAddress = `((?:\d{1,3}(?:\.\d{1,3}){3}|\[[0-9a-fA-F:.]+\]):\d{1,5})`

// firstEphemeralPort is Linux's default (net.ipv4.ip_local_port_range).
const firstEphemeralPort = 32768

func (e *logEntry) isPassthrough() bool {
	return isPassthrough(e.cluster()) || e.Route == "block_all" || strings.HasPrefix(e.Route, "allow_any")
}

// findFields reads the address and the response of a passthrough line in JSON or in a custom format.
func (e *logEntry) findFields(text string) {
	if !e.isPassthrough() {
		return
	}
	if e.Address == "" {
		e.Address = findDestination(text)
	}
	if e.Flags == "" {
		e.Flags = connectionFailure.FindString(text)
	}
	number := func(field *regexp.Regexp) (n int, found bool) {
		match := field.FindStringSubmatch(text)
		if match != nil {
			n, _ = strconv.Atoi(match[1])
		}
		return n, match != nil
	}
	e.status, e.hasStatus = number(labeledStatus)
	e.bytesSent, e.hasBytes = number(labeledBytes)
}

// findDestination returns "" if it is not certain. The other addresses of a line are the client's own, with ephemeral ports.
func findDestination(text string) string {
	if match := labeledAddress.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	candidates := slices.DeleteFunc(anyAddress.FindAllString(text, -1), func(candidate string) bool {
		address, err := netip.ParseAddrPort(candidate)
		return err != nil || address.Port() == 0 || address.Port() >= firstEphemeralPort
	})
	candidates = slices.Compact(candidates)
	if len(candidates) == 1 {
		return candidates[0]
	}
	return ""
}

// response separates a destination's responses from Envoy's own, which have a flag or come from block_all.
func (e *logEntry) response() response {
	isHTTP := e.protocol() == httpProtocol
	hasFlags := e.Flags != "" && e.Flags != "-"
	switch {
	case e.Route == "block_all", e.cluster() == "BlackHoleCluster":
		return blockedByProxy
	case e.status == 0 && !isHTTP && e.bytesSent > 0, e.status != 0 && e.status != 503 && !hasFlags:
		return responded
	case e.status != 0, hasFlags, isHTTP && e.hasStatus, !isHTTP && e.hasBytes:
		return noResponse
	}
	return unknownResponse
}
