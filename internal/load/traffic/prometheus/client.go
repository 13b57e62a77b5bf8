// Package prometheus reads Istio's traffic and memory metrics from a server with the Prometheus query API,
// such as Prometheus, Thanos Query, VictoriaMetrics or Mimir.
package prometheus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/api"
	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	"k8s.io/client-go/rest"
)

// Options describe how to reach a server.
type Options struct {
	Target   Target
	Selector Selector
	HTTP     HTTPConfig
	// Cluster is called only if the target is not a URL.
	Cluster func() (*rest.Config, error)
	// Timeout limits each request.
	Timeout time.Duration
	// FailFast also applies Timeout to a series of failed requests, so that retries and smaller queries cannot multiply it.
	FailFast bool
	// Notef reports the choice of discovery, and the Services that it could not check.
	Notef func(format string, args ...any)
}

// Client queries one server.
type Client struct {
	// Name is the server's URL, or NAMESPACE/SERVICE:PORT. It contains no credentials.
	Name string

	exchange exchange
	selector Selector
	now      time.Time // the end of every period that the client reads
	notef    func(format string, args ...any)

	// replicas are the server's other pods. They do not fill each other's gaps, so Traffic reads all of them.
	replicas []*Client
	// randomReplicas is the number of replicas if each request reaches a random one, and otherwise 0.
	randomReplicas int
}

// Connect returns a client of a server that has responded to a query. Discovery chooses the server that has the wanted metrics.
func Connect(ctx context.Context, o Options, wanted Metrics) (*Client, error) {
	if o.Target.url != nil {
		transport, err := o.HTTP.transport()
		if err != nil {
			return nil, err
		}
		c, err := o.open(ctx, o.Target.url.String(), o.Target.url, transport)
		if err != nil {
			return nil, fmt.Errorf("cannot query %s: %w", o.Target.url, err)
		}
		return c, nil
	}
	kube, err := newCluster(&o)
	if err != nil {
		return nil, err
	}
	endpoints, err := kube.targets(ctx)
	if err != nil {
		return nil, err
	}
	if o.Target.service == "" {
		return kube.discover(ctx, endpoints, wanted)
	}
	return kube.connect(ctx, endpoints[0])
}

// connectTimeout limits the first query, which reads no data. A firewall can drop it without a response.
const connectTimeout = 15 * time.Second

func (o *Options) open(ctx context.Context, name string, address *url.URL, transport http.RoundTripper) (*Client, error) {
	base, err := api.NewClient(api.Config{Address: address.String()})
	if err != nil {
		return nil, err
	}
	c := &Client{Name: name, selector: o.Selector, now: time.Now().Truncate(time.Second), notef: o.Notef}
	c.exchange = exchange{Client: base, transport: transport, timeout: min(o.Timeout, connectTimeout), pause: &pause{}}
	_, _, err = c.query(ctx, "vector(1)", c.now)
	if failureOf(err) == unknownParameter {
		c.exchange.omitsResolution = true
		_, _, err = c.query(ctx, "vector(1)", c.now)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	c.exchange.timeout, c.exchange.connected = o.Timeout, true
	if o.FailFast {
		c.exchange.outage = &outage{}
	}
	return c, nil
}

// Close closes the client's connections, including its port forwards.
func (c *Client) Close() {
	(&http.Client{Transport: c.exchange.transport}).CloseIdleConnections()
	for _, replica := range c.replicas {
		replica.Close()
	}
}

// query runs an instant query. If the response might lack series, partial is the server's reason.
func (c *Client) query(ctx context.Context, query string, at time.Time) (series model.Vector, partial string, err error) {
	call := c.exchange
	value, warnings, _, err := promv1.NewAPI(&call).Query(ctx, query, at)
	if err != nil {
		return nil, "", call.describe(err)
	}
	series, ok := value.(model.Vector)
	if !ok || slices.Contains(series, nil) {
		return nil, "", errNotPrometheus
	}
	if call.partial {
		warnings = append(warnings, "some storage nodes are unavailable")
	}
	return series, call.quote(strings.Join(warnings, "; ")), nil
}

// queryNow runs an instant query whose response must be complete.
func (c *Client) queryNow(ctx context.Context, query string) (model.Vector, error) {
	series, partial, err := c.query(ctx, query, c.now)
	if partial != "" {
		err = partialError(partial)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot query %s: %w", c.Name, err)
	}
	return series, nil
}

func partialError(reason string) error {
	return errors.New("the server returned a partial response (" + reason + ")")
}

// missing describes a server without the wanted metrics.
func (c *Client) missing(wanted Metrics) error {
	return fmt.Errorf("%s has no %s. %s", c.Name, wanted.describe(c.selector), wanted.advice)
}
