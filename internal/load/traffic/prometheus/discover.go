package prometheus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
)

// ChoiceError lists the servers among which the user must choose.
type ChoiceError struct{ names []string }

func (e *ChoiceError) Error() string {
	return "auto does not send the credentials of --prometheus-config to a Service that you did not name. " +
		"Specify one of these:\n  --prometheus " + strings.Join(e.names, "\n  --prometheus ")
}

// MissingMetricsError means that discovery reached at least one server, but found none with the wanted metrics.
type MissingMetricsError struct {
	wanted   Metrics
	selector Selector
	causes   error // one for each candidate
}

func (e *MissingMetricsError) Error() string {
	return fmt.Sprintf("found no Service with %s. %s.\n%v", e.wanted.describe(e.selector), e.wanted.advice, e.causes)
}

func (e *MissingMetricsError) Unwrap() error { return e.causes }

// targets returns the named Service, or the candidates for discovery.
func (k *cluster) targets(ctx context.Context) ([]*endpoint, error) {
	if k.Target.service != "" {
		named, err := k.namedService(ctx)
		return []*endpoint{named}, err
	}
	candidates, err := k.candidates(ctx)
	if err != nil {
		return nil, err
	}
	if k.HTTP.mightHaveCredentials() { // anyone who can create a Service can name it prometheus
		choice := &ChoiceError{}
		for _, e := range candidates {
			choice.names = append(choice.names, e.String())
		}
		return nil, choice
	}
	return candidates, nil
}

// discover returns a client of the best candidate that has the wanted metrics.
func (k *cluster) discover(ctx context.Context, candidates []*endpoint, wanted Metrics) (*Client, error) {
	var found []*Client
	var failed, empty []error
	for _, e := range candidates {
		c, err := k.connect(ctx, e)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		defer c.Close() // the chosen client reconnects
		switch has, err := c.has(ctx, wanted); {
		case err != nil:
			failed = append(failed, err)
		case has:
			found = append(found, c)
		default:
			empty = append(empty, fmt.Errorf("%s has no such series", e))
		}
	}
	if len(found)+len(empty) == 0 {
		return nil, errors.Join(failed...)
	}
	if len(found) == 0 {
		return nil, &MissingMetricsError{wanted: wanted, selector: k.Selector, causes: errors.Join(append(empty, failed...)...)}
	}
	for _, err := range failed {
		k.Notef("warning: %v", err)
	}
	return k.choose(ctx, found, wanted), nil
}

// candidates returns one endpoint for each metrics store. It omits a Service whose pods belong to an earlier one.
func (k *cluster) candidates(ctx context.Context) ([]*endpoint, error) {
	services, err := k.storeServices(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list Services: %w. Specify NAMESPACE/SERVICE or a URL", err)
	}
	var endpoints []*endpoint
	covered := sets.New[string]()
	for i := range services {
		e, err := k.endpointWithPods(ctx, &services[i])
		if err != nil {
			k.Notef("warning: a Service has no known query port. To use it, %v", err)
			continue
		}
		var pods []string
		for i := range e.pods {
			pods = append(pods, e.pods[i].Namespace+"/"+e.pods[i].Name)
		}
		if len(pods) == 0 || !covered.HasAll(pods...) {
			endpoints = append(endpoints, e)
		}
		covered.Insert(pods...)
	}
	if len(endpoints) == 0 {
		return nil, errors.New("found no Service of Prometheus, Thanos Query, VictoriaMetrics or Mimir. Specify NAMESPACE/SERVICE or a URL")
	}
	return endpoints, nil
}

// storeServices lists headless Services last, because most are a second Service of the same pods, such as prometheus-operated.
func (k *cluster) storeServices(ctx context.Context) ([]corev1.Service, error) {
	var regular, headless []corev1.Service
	for next := ""; ; {
		var page corev1.ServiceList
		if err := k.get("", "services").Param("limit", "500").Param("continue", next).Do(ctx).Into(&page); err != nil {
			return nil, err
		}
		for _, service := range page.Items {
			switch _, known := productOf(&service); {
			case !known, service.Spec.Type == corev1.ServiceTypeExternalName:
			case service.Spec.ClusterIP == corev1.ClusterIPNone:
				headless = append(headless, service)
			default:
				regular = append(regular, service)
			}
		}
		next = page.Continue
		if next == "" {
			return slices.Concat(regular, headless), nil
		}
	}
}
