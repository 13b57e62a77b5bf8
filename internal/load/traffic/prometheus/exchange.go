package prometheus

import (
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/api"
)

const (
	// maxResponseBytes bounds the memory of one query. It holds about 50,000 client-host pairs.
	maxResponseBytes = 16 << 20
	maxAttempts      = 5
	firstBackoff     = 500 * time.Millisecond
	maxRetryAfter    = 2 * time.Minute
)

// exchange sends the requests of one API call. It replaces the library's HTTP client, which neither retries nor limits responses.
// It follows no redirects, so credentials cannot reach another host.
type exchange struct {
	api.Client // builds URLs
	transport  http.RoundTripper
	timeout    time.Duration
	pause      *pause  // shared by all calls to the server
	outage     *outage // likewise; nil without Options.FailFast
	connected  bool    // the server has responded before, so a failure to reach it is probably temporary
	// omitsResolution is true for a server that rejects resolutionParameter.
	omitsResolution bool
	// beforeDecoding, if set, is called when a successful response has arrived.
	beforeDecoding func()

	partial bool          // the response has VictoriaMetrics' isPartial flag, which the library ignores
	sent    *http.Request // with the credentials that the transport added
}

var partialFlag = regexp.MustCompile(`"isPartial"\s*:\s*true`)

// Without resolutionParameter, an instant query of Thanos reads only raw data, which is often kept for a few days
// (Thanos pkg/api/query/v1.go). Most other servers ignore it.
const resolutionParameter = "max_source_resolution"

// Do implements api.Client.
func (e *exchange) Do(ctx context.Context, request *http.Request) (*http.Response, []byte, error) {
	if !e.omitsResolution {
		parameters := request.URL.Query()
		parameters.Set(resolutionParameter, "1h")
		request.URL.RawQuery = parameters.Encode()
	}
	if e.outage == nil {
		return e.doWithRetries(ctx, request)
	}
	start := time.Now()
	limited, cancel := context.WithDeadline(ctx, e.outage.startOr(start).Add(e.timeout))
	defer cancel()
	response, body, err := e.doWithRetries(limited, request)
	e.outage.record(start, err)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return nil, nil, &requestError{unresponsive, fmt.Sprintf("the request timed out after %s", e.timeout)}
	}
	return response, body, err
}

func (e *exchange) doWithRetries(ctx context.Context, request *http.Request) (*http.Response, []byte, error) {
	for attempt := 1; ; attempt++ {
		if err := e.pause.wait(ctx); err != nil {
			return nil, nil, err
		}
		response, body, err := e.attempt(ctx, request)
		var failed *requestError
		if !errors.As(err, &failed) || !e.retries(failed.kind) {
			return response, body, err
		}
		delay := retryDelay(response, attempt)
		switch {
		case delay > maxRetryAfter:
			return nil, nil, fmt.Errorf("%w. Try again in %s", err, delay.Round(time.Second))
		case attempt == maxAttempts:
			return nil, nil, fmt.Errorf("%w (%d attempts). Try again later", err, attempt)
		}
		e.pause.extend(delay)
	}
}

func (e *exchange) retries(kind failure) bool {
	return kind == rateLimited || kind == unavailable && e.connected
}

func (e *exchange) attempt(ctx context.Context, request *http.Request) (*http.Response, []byte, error) {
	limited, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	response, body, err := e.send(request.Clone(limited))
	switch {
	case ctx.Err() != nil:
		return nil, nil, ctx.Err()
	case err != nil && limited.Err() != nil:
		return nil, nil, &requestError{timedOut, fmt.Sprintf("the request timed out after %s", e.timeout)}
	case err != nil:
		return nil, nil, connectionError(err)
	case len(body) > maxResponseBytes:
		return nil, nil, &requestError{tooLarge, fmt.Sprintf("the response is larger than the limit of %d MiB", maxResponseBytes>>20)}
	case response.StatusCode != http.StatusOK:
		return response, nil, e.statusError(response.StatusCode, body) // after some statuses, the library repeats a POST as a GET
	}
	if e.beforeDecoding != nil {
		e.beforeDecoding()
	}
	e.partial = partialFlag.Match(body)
	return response, body, nil
}

// send reads at most one byte more than maxResponseBytes.
func (e *exchange) send(request *http.Request) (response *http.Response, body []byte, err error) {
	if request.GetBody != nil {
		request.Body, err = request.GetBody()
		if err != nil {
			return nil, nil, err
		}
	}
	request.Header.Set("Accept-Encoding", "gzip") // the transport of prometheus/common disables automatic compression
	response, err = e.transport.RoundTrip(request)
	if err != nil {
		return nil, nil, err
	}
	reader := response.Body
	defer func(raw io.Closer) { _ = raw.Close() }(reader)
	e.sent = cmp.Or(response.Request, request)
	if response.Header.Get("Content-Encoding") == "gzip" {
		reader, err = gzip.NewReader(reader)
		if err != nil {
			return nil, nil, err
		}
	}
	body, err = io.ReadAll(io.LimitReader(reader, maxResponseBytes+1))
	return response, body, err
}

// retryDelay follows the Retry-After header, which has seconds or a date (RFC 9110, section 10.2.3).
func retryDelay(response *http.Response, attempt int) time.Duration {
	if response != nil {
		header := response.Header.Get("Retry-After")
		if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
			return time.Duration(seconds) * time.Second
		}
		if date, err := http.ParseTime(header); err == nil {
			return time.Until(date)
		}
	}
	return firstBackoff << (attempt - 1)
}

// outage tracks the time since which all calls to a server have failed.
type outage struct {
	mu    sync.Mutex
	since time.Time // zero if the last call succeeded
}

// startOr returns the start of the outage, or now if there is none.
func (o *outage) startOr(now time.Time) time.Time {
	o.mu.Lock()
	defer o.mu.Unlock()
	return cmp.Or(o.since, now)
}

func (o *outage) record(start time.Time, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err == nil {
		o.since = time.Time{}
	} else {
		o.since = cmp.Or(o.since, start)
	}
}

// pause delays all requests to a server that has rejected one.
type pause struct {
	mu    sync.Mutex
	until time.Time
}

func (p *pause) extend(delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until = time.Now().Add(max(delay, time.Until(p.until)))
}

func (p *pause) wait(ctx context.Context) error {
	for ctx.Err() == nil {
		p.mu.Lock()
		remaining := time.Until(p.until)
		p.mu.Unlock()
		if remaining <= 0 {
			break
		}
		select {
		case <-time.After(remaining):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
