package gatewayapi

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	networking "istio.io/api/networking/v1alpha3"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// backends makes destinations for the routes of one object.
type backends struct {
	*translation
	kind, namespace string
	mesh            bool // other namespaces need no grant (GWA-38)
}

// errPortless drops a route where it is stored; the CRDs' rules keep it from being so.
var errPortless = errors.New("has no port, which the API server requires")

// dropped notes a route of which istiod makes nothing at all (GWA-36).
func (t *translation) dropped(m *snapshot.Meta, err error) {
	t.idle(m, "", "GWA-36", !errors.Is(err, errPortless), "istiod drops the entire route: "+err.Error())
}

// destination is where a backend leads (GWA-37). One that is not granted, or of an
// unknown kind, leads nowhere; a Service that is missing to its cluster's ordinary
// name, which no proxy has.
func (b *backends) destination(ref *gw.BackendObjectReference) (*networking.Destination, error) {
	group, kind := string(or(ref.Group, "")), string(or(ref.Kind, "Service"))
	if group == "core" {
		group = ""
	}
	space := string(or(ref.Namespace, gw.Namespace(b.namespace)))
	nowhere := &networking.Destination{}
	if !b.mesh && space != b.namespace && !b.granted(b.kind, b.namespace, group, kind, space, string(ref.Name)) {
		return nowhere, nil
	}
	host := string(ref.Name)
	switch {
	case group == "" && kind == "Service":
		if strings.Contains(host, ".") {
			return nil, fmt.Errorf("backend %s: a Service name cannot contain a dot", host)
		}
		host = b.fullName(host, space)
	case group == "networking.istio.io" && kind == "Hostname":
		if ref.Namespace != nil {
			return nil, fmt.Errorf("backend %s: a Hostname backend cannot specify a namespace", host)
		}
	case group == "multicluster.x-k8s.io" && kind == "ServiceImport":
		host = b.fullName(host, space)
	case kind == "InferencePool":
		return b.poolDestination(ref, b.target(ref))
	default:
		return nowhere, nil
	}
	if ref.Port == nil {
		return nil, fmt.Errorf("backend %s %w", host, errPortless)
	}
	return &networking.Destination{Host: host, Port: &networking.PortSelector{Number: uint32(*ref.Port)}}, nil
}

// missing reports a backend that istiod finds nothing for.
func (b *backends) missing(ref *gw.BackendObjectReference, to *networking.Destination) bool {
	if to.Host == "" {
		return true
	}
	at := b.target(ref)
	return at.kind != "Hostname" && at.kind != "InferencePool" && b.Service(at.namespace, at.name) == nil
}

// target returns the resource that a backend refers to.
func (b *backends) target(ref *gw.BackendObjectReference) owner {
	return owner{string(or(ref.Kind, "Service")), string(or(ref.Namespace, gw.Namespace(b.namespace))), string(ref.Name)}
}

// unreached notes a backend that istiod finds nothing for, and what follows (GWA-37,
// GWA-38). fails is what callers see; empty: no call fails.
func (b *backends) unreached(m *snapshot.Meta, field string, ref *gw.BackendObjectReference, then, fails string) {
	to, err := b.destination(ref)
	at := b.target(ref)
	if err != nil || !b.missing(ref, to) || b.unread(at.namespace) {
		return
	}
	out := result.Idle{Object: m.Ref(), Field: field, Rule: "GWA-37", Accepted: true, Fails: fails}
	switch {
	case to.Host != "":
		out.Text, out.Missing = "the input has no "+at.String(), at.ref()
	case b.isInferencePool(ref, at) && !b.Flags.Inference:
		out.Text = "istiod supports InferencePools only with ENABLE_GATEWAY_API_INFERENCE_EXTENSION=true"
	case b.isInferencePool(ref, at):
		b.unreachedPool(&out, ref, at, then)
		return
	case at.kind == "XBackend" && b.Flags.XBackends && b.mayUse(ref, at):
		b.out.Gaps = append(b.out.Gaps, result.Gap{Kind: result.Unmodelled, Object: m.Ref(), All: true, Code: "unmodeled-backend", Field: field,
			Text: "requests to " + at.String() + " are not modeled. They fail unless istiod has PILOT_ENABLE_ALPHA_GATEWAY_API=true"})
		return
	case !b.mayUse(ref, at):
		out.Rule, out.Text = "GWA-38", "no ReferenceGrant in namespace "+at.namespace+" allows "+b.kind+"s in "+b.namespace+" to use "+at.String()
		out.Missing = owner{"ReferenceGrant", at.namespace, at.name}.ref()
	case at.kind == "XBackend":
		out.Text = "istiod supports XBackends only since 1.32, with PILOT_ENABLE_ALPHA_GATEWAY_API=true"
	case at.kind == "InferencePool":
		out.Text = fmt.Sprintf("this Istio version does not support InferencePools in API group %q", or(ref.Group, ""))
	default:
		out.Text = "istiod does not support backends of kind " + at.kind
	}
	out.Text += ", so " + then
	b.tellIdle(out)
}

// isInferencePool reports a permitted reference to a kind that istiod can route to (pilot/pkg/config/kube/gateway/conversion.go).
func (b *backends) isInferencePool(ref *gw.BackendObjectReference, at owner) bool {
	group := string(or(ref.Group, ""))
	isKnownGroup := group == inferencepool.Group && b.Behaviours.StableInference ||
		group == "inference.networking.x-k8s.io" && b.Behaviours.AlphaInference
	return at.kind == "InferencePool" && isKnownGroup && b.mayUse(ref, at)
}

// mayUse reports whether a reference needs no ReferenceGrant or has one.
func (b *backends) mayUse(ref *gw.BackendObjectReference, at owner) bool {
	return b.mesh || at.namespace == b.namespace || b.granted(b.kind, b.namespace, string(or(ref.Group, "")), at.kind, at.namespace, at.name)
}

// unreachedBackends notes those of a rule that have a weight.
func unreachedBackends[B any](b *backends, m *snapshot.Meta, rule string, refs []B, ref func(*B) *gw.BackendRef) {
	fails := "500 NC"
	if b.kind == tcpRoute || b.kind == tlsRoute {
		fails = "connection closed"
	}
	for i := range refs {
		if one := ref(&refs[i]); or(one.Weight, 1) > 0 {
			b.unreached(m, fieldOf(rule+".backendRefs", i), &one.BackendObjectReference, "requests to this backend fail", fails)
		}
	}
}

// weights are those of the backends that get any traffic; one alone needs none.
func weights[B any](refs []B, ref func(*B) *gw.BackendRef) (live []*B, weight []int32) {
	for i := range refs {
		if w := or(ref(&refs[i]).Weight, 1); w > 0 {
			live, weight = append(live, &refs[i]), append(weight, w)
		}
	}
	if len(weight) == 1 {
		weight[0] = 0
	}
	return live, weight
}

// weighted are the fields of the backends that get any traffic.
func weighted[B any](rule string, refs []B, ref func(*B) *gw.BackendRef) (fields []string) {
	for i := range refs {
		if or(ref(&refs[i]).Weight, 1) > 0 {
			fields = append(fields, fieldOf(rule+".backendRefs", i))
		}
	}
	return fields
}

func httpBackend(ref *gw.HTTPBackendRef) *gw.BackendRef { return &ref.BackendRef }

func plainBackend(ref *gw.BackendRef) *gw.BackendRef { return ref }

// httpRoute makes of a rule all but its name and matches.
func (b *backends) httpRoute(r *httpRule) (*networking.HTTPRoute, error) {
	out := &networking.HTTPRoute{}
	for i := range r.filters {
		if err := b.filter(&r.filters[i], out); err != nil {
			return nil, err
		}
	}
	if b.Behaviours.Retries && b.keepsRetries(b.kind) {
		retries(r.retry, b.defaultAttempts(b.kind), out)
	}
	timeouts(r.timeouts, out)
	live, weight := weights(r.backends, httpBackend)
	if len(live) == 0 && out.Redirect == nil {
		out.DirectResponse = &networking.HTTPDirectResponse{Status: 500}
		if b.Behaviours.EmptyBackends404 && len(r.backends) == 0 {
			out.DirectResponse.Status = 404
		}
		return out, nil
	}
	for i, ref := range live {
		to, err := b.destination(&ref.BackendObjectReference)
		if err != nil {
			return nil, err
		}
		one := &networking.HTTPRouteDestination{Destination: to, Weight: weight[i]}
		for j := range ref.Filters {
			if one.Headers, err = b.headers(&ref.Filters[j], one.Headers); err != nil {
				return nil, err
			}
		}
		out.Route = append(out.Route, one)
	}
	return out, nil
}

// tcpDestinations are the destinations of the n-th rule of a route without HTTP; nil:
// none gets any traffic. One that is not as it must be drops the whole route.
func (b *backends) tcpDestinations(m *snapshot.Meta, n int, refs []gw.BackendRef) ([]*networking.RouteDestination, error) {
	field := fieldOf("spec.rules", n)
	unreachedBackends(b, m, field, refs, plainBackend)
	live, weight := weights(refs, plainBackend)
	var out []*networking.RouteDestination
	for i, ref := range live {
		to, err := b.destination(&ref.BackendObjectReference)
		if err != nil {
			b.dropped(m, fmt.Errorf("%s: %w", field, err))
			return nil, err
		}
		out = append(out, &networking.RouteDestination{Destination: to, Weight: weight[i]})
	}
	return out, nil
}

// duration reads a duration of the Gateway API; nil: none, or zero.
func duration(d *gw.Duration) *durationpb.Duration {
	if parsed, err := time.ParseDuration(string(or(d, ""))); err == nil && parsed != 0 {
		return durationpb.New(parsed)
	}
	return nil
}

// timeouts: without retries, that of a request to a backend is that of the whole
// request (GWA-39).
func timeouts(t *gw.HTTPRouteTimeouts, out *networking.HTTPRoute) {
	if t == nil {
		return
	}
	out.Timeout = duration(t.Request)
	switch perTry := duration(t.BackendRequest); {
	case perTry == nil:
	case out.Retries != nil:
		out.Retries.PerTryTimeout = perTry
	default:
		out.Timeout = perTry
	}
}

func retries(r *gw.HTTPRouteRetry, defaultAttempts int, out *networking.HTTPRoute) {
	if r == nil {
		return
	}
	out.Retries = &networking.HTTPRetry{Attempts: int32(or(r.Attempts, defaultAttempts))}
	if r.Backoff != nil {
		out.Retries.Backoff = cmp.Or(duration(r.Backoff), &durationpb.Duration{})
	}
	if out.Retries.Attempts == 0 {
		return
	}
	on := []string{"connect-failure", "refused-stream", "unavailable", "cancelled"}
	for _, code := range r.Codes {
		on = append(on, number(int(code)))
	}
	out.Retries.RetryOn = strings.Join(on, ",")
}
