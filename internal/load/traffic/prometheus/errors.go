package prometheus

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"golang.org/x/oauth2"
)

// failure classifies a failed request by its remedy.
type failure int

const (
	permanent        failure = iota
	rateLimited              // wait, and repeat the request
	unavailable              // likewise, if the server has responded before
	tooLarge                 // request less data
	timedOut                 // likewise, but each attempt is slow
	unresponsive             // stop, because the time of Options.FailFast is over
	forbidden                // grant a Kubernetes role
	unknownParameter         // omit resolutionParameter
)

type requestError struct {
	kind failure
	text string
}

func (e *requestError) Error() string { return e.text }

func failureOf(err error) failure {
	var failed *requestError
	if errors.As(err, &failed) {
		return failed.kind
	}
	return permanent
}

// IsUnresponsive reports whether a client with Options.FailFast has waited for its whole timeout.
func IsUnresponsive(err error) bool { return failureOf(err) == unresponsive }

var errNotPrometheus = errors.New("the response is not a Prometheus query result. Check the port and the path")

// The API has no error type for an exceeded limit. These patterns match the messages of Prometheus ("too many samples"),
// Thanos and Mimir ("exceeded ... limit"), and VictoriaMetrics (which names the -search.max flag, or its memory).
var (
	limitMessage   = regexp.MustCompile(`(?i)too (many|large)|exceed|limit|exhausted|search\.max|not enough memory|larger than`)
	timeoutMessage = regexp.MustCompile(`(?i)timed out|timeout|deadline`)
)

func (e *exchange) statusError(status int, body []byte) error {
	var envelope struct{ Error, Message string } // of Prometheus, and of the Kubernetes API server
	_ = json.Unmarshal(body, &envelope)          // proxies respond with plain text or HTML
	detail := cmp.Or(envelope.Error, envelope.Message, strings.TrimSpace(string(body)))
	text := fmt.Sprintf("the server returned %d %s", status, http.StatusText(status))
	if status/100 == 3 {
		return &requestError{permanent, text + ". Redirects are not followed: specify the final URL, or credentials if this is a login page"}
	}
	if detail != "" && !strings.HasPrefix(detail, "<") {
		text += " (" + e.quote(detail) + ")"
	}
	kind := permanent
	switch {
	case status == http.StatusUnauthorized, status == http.StatusForbidden && envelope.Message == "":
		text += ". Specify a valid token or tenant header with --prometheus-config"
	case status == http.StatusForbidden:
		kind = forbidden
	case status == http.StatusBadRequest && strings.Contains(detail, resolutionParameter):
		kind = unknownParameter
	case status == http.StatusNotFound:
		text += ". Specify the address that precedes /api/v1/query, such as https://mimir.example/prometheus"
	case status == http.StatusRequestURITooLong:
		text += ". Shorten --prometheus-selector, or specify the server's URL, so that queries use POST"
	case status == http.StatusTooManyRequests:
		kind = rateLimited
	case status == http.StatusGatewayTimeout, timeoutMessage.MatchString(detail):
		kind = timedOut
	case status == http.StatusRequestEntityTooLarge, limitMessage.MatchString(detail):
		kind = tooLarge
	case status >= http.StatusInternalServerError && status != http.StatusNotImplemented:
		kind = unavailable
	}
	return &requestError{kind, text}
}

func connectionError(err error) error {
	var denied *oauth2.RetrieveError
	if errors.As(err, &denied) { // its message includes the response, which can repeat the client secret
		return &requestError{permanent, fmt.Sprintf("the OAuth 2.0 token request failed with status %d", denied.Response.StatusCode)}
	}
	if strings.Contains(err.Error(), " is forbidden: ") { // a refused port forward keeps only the API server's message
		return &requestError{forbidden, err.Error()}
	}
	return &requestError{unavailable, err.Error()}
}

// describe rewords the errors of the API library, which quote the response.
func (e *exchange) describe(err error) error {
	var reported *promv1.Error
	var own *requestError
	switch {
	case errors.As(err, &own), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.As(err, &reported) && reported.Type != promv1.ErrBadResponse:
		return errors.New("the query failed (" + e.quote(reported.Msg) + ")")
	}
	return errNotPrometheus
}

var publicHeaders = []string{"Accept-Encoding", "Content-Type", "User-Agent", "Impersonate-User", "Impersonate-Group", tenantHeader}

// quote shortens a server's message, and removes any credentials that it repeats.
func (e *exchange) quote(message string) string {
	_, password, _ := e.sent.BasicAuth()
	secrets := strings.Fields(password)
	for name, values := range e.sent.Header {
		if !slices.Contains(publicHeaders, name) {
			secrets = append(secrets, strings.Fields(strings.Join(values, " "))...)
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) }) // one secret can contain another
	for _, secret := range secrets {
		message = strings.ReplaceAll(message, secret, "<secret>")
	}
	const kept = 150 // at each end: VictoriaMetrics repeats the query before it gives the reason
	if len(message) > 2*kept {
		message = strings.ToValidUTF8(message[:kept]+" ... "+message[len(message)-kept:], "")
	}
	return strings.Join(strings.Fields(message), " ")
}
