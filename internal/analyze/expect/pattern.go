package expect

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

var clientPattern = regexp.MustCompile(`^([a-z0-9-]+/)?\*$`)

// IsPattern reports whether a client name is "*" for every client, or NAMESPACE/* for those of one namespace.
func IsPattern(name string) bool { return clientPattern.MatchString(name) }

func isInvalidPattern(name string) bool { return strings.Contains(name, "*") && !IsPattern(name) }

// Applies reports whether a test concerns the client of a traced request. A pattern includes a gateway only if the gateway
// routes the request to the service that it names. Otherwise, the request is not one that the gateway's clients send.
func Applies(c *Call, e *result.Explanation) bool {
	if !IsPattern(c.From) || e.From.Kind != result.Router {
		return true
	}
	return slices.ContainsFunc(e.Outcome.AnsweredBy, func(a result.Answer) bool { return strings.HasPrefix(a.Service+".", e.Call.Host+".") })
}

// ChecksExposure reports whether a test also concerns the public hosts under which a gateway serves the tested service.
func (c *Call) ChecksExposure(client *result.Proxy) bool {
	return IsPattern(c.From) && client.Kind == result.Router && c.Expect.Fails()
}
