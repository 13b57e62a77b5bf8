package dataplane

import (
	"bytes"
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// blockingFilter is an HTTP filter that ends a request if its callout fails. External authorization has its own model; see authorize.
type blockingFilter struct {
	name    string
	failure calls.Outcome
	// applies reports whether the filter certainly makes the call for a request.
	applies func(*calls.Branch, *calls.Call) bool
}

func (r *clusterReference) blockingFilter() *blockingFilter {
	code := settingsOf(r.config["statusonerror"]).text("code")
	number, _ := strconv.Atoi(code) // 0 for a name, such as ServiceUnavailable
	status := cmp.Or(number, int(typev3.StatusCode_value[code]), http.StatusInternalServerError)
	f := &blockingFilter{name: r.name, failure: calls.Outcome{Fate: Rejected, Status: status, Cluster: r.cluster}}
	switch {
	case r.isIn(".http.ratelimit."):
		stage, _ := strconv.Atoi(r.config.text("stage"))
		isForAll := r.config["filterenabled"] == nil && cmp.Or(r.config.text("requesttype"), "both") == "both"
		f.failure.Flag = "RLSE"
		f.failure.Details = "rate_limiter_error"
		f.applies = func(b *calls.Branch, c *calls.Call) bool { return isForAll && hasDescriptor(b, c, stage) }
	case r.isIn(".http.ext_proc."):
		mode := settingsOf(r.config["processingmode"])
		waits := mode.text("requestheadermode") != "SKIP" && r.config.text("observabilitymode") != "true"
		f.failure.Details = "ext_proc_error"
		f.applies = func(*calls.Branch, *calls.Call) bool { return waits }
	default:
		return nil
	}
	return f
}

// hasDescriptor reports whether a request certainly has a rate limit descriptor. Without one, the filter calls no service.
func hasDescriptor(b *calls.Branch, c *calls.Call, stage int) bool {
	limits := b.RouteAction().GetRateLimits()
	if step := b.At(calls.VirtualHost); step != nil && len(limits) == 0 && b.RouteAction() != nil {
		host, _ := step.Message.(*routev3.VirtualHost)
		limits = host.GetRateLimits()
	}
	mayBeEmpty := func(a *routev3.RateLimit_Action) bool {
		if name := a.GetRequestHeaders().GetHeaderName(); name != "" {
			return !strings.HasPrefix(name, ":") && c.Header.Get(name) == ""
		}
		return a.GetRemoteAddress() == nil && a.GetGenericKey() == nil && a.GetSourceCluster() == nil && a.GetDestinationCluster() == nil
	}
	return slices.ContainsFunc(limits, func(l *routev3.RateLimit) bool {
		return int(l.GetStage().GetValue()) == stage && !slices.ContainsFunc(l.GetActions(), mayBeEmpty)
	})
}

// HasClusterFor reports whether a pod's proxy has the cluster of a callout.
func (n *Network) HasClusterFor(pod *Pod, c *Callout) bool {
	if c.direct.Host != "" { // it needs none
		return true
	}
	has := func(via calls.Via) bool { return n.Analyzer.Cluster(n.Envoy(pod, via), c.Cluster).Digest != 0 }
	return has(calls.Outbound) || !c.Source.IsZero() && has(calls.Inbound) // a patch can add a cluster in either context
}

// NeedsIstiodCluster reports whether the callout needs a cluster, and no EnvoyFilter adds that to the proxy.
func (c *Callout) NeedsIstiodCluster(proxy *mesh.Proxy) bool {
	_, isAdded := AddedBy(proxy, networking.EnvoyFilter_CLUSTER)[c.Cluster]
	return c.direct.Host == "" && !isAdded
}

// Uses reports whether a proxy's configuration really has one of its Callouts. For example, a patch can match no listener.
func (n *Network) Uses(proxy *mesh.Proxy, c *Callout) bool {
	if c.Source.IsZero() || c.IsPicker {
		return true
	}
	refersToCluster := func(r *result.Resource) bool {
		message, _ := r.Message.(proto.Message)
		text, err := proto.Marshal(message)
		return err == nil && bytes.Contains(text, []byte(c.Cluster))
	}
	for _, inbound := range slices.Compact([]bool{proxy.Kind == mesh.SidecarProxy, false}) {
		config, load := n.configs.source(proxy, inbound)
		key := clusterUse{config, c.Cluster}
		if _, known := n.clusterUses[key]; !known {
			r := load()
			others := slices.DeleteFunc(slices.Clone(r.CDS), func(cluster *result.Resource) bool { return cluster.Name == c.Cluster })
			n.clusterUses[key] = slices.ContainsFunc(slices.Concat(r.ECDS, r.LDS, r.RDS, others), refersToCluster)
		}
		if n.clusterUses[key] {
			return true
		}
	}
	return false
}

type clusterUse struct {
	config  any // see configCache.source
	cluster string
}

// MissingCallouts returns the callouts of a pod's proxy that have no cluster in the predicted configuration.
func (n *Network) MissingCallouts(pod *Pod) []*Callout {
	return slices.DeleteFunc(n.Callouts().Of(pod.proxy), func(c *Callout) bool {
		return c.Dormant || c.InBootstrap() || n.HasClusterFor(pod, c) || !n.Uses(pod.proxy, c)
	})
}

// MayBeSupplied reports whether the real mesh might have a callout's cluster, from the bootstrap file or a service outside the input.
func (n *Network) MayBeSupplied(view *mesh.View, c *Callout) bool {
	if services := view.ServicesByHost(c.Host); len(services) > 0 {
		_, isPlaceholder := inventory.AssumedBackend(n.Mesh.Snapshot, c.Host)
		return isPlaceholder && services[0].Port(c.Port) == nil
	}
	return c.Host == "" || n.MeshInventory().Host(c.Host).Reason != ""
}

// blockedCallouts returns the callouts of a pod's filters that certainly fail, and that end requests.
func (n *Network) blockedCallouts(pod *Pod) []*Callout {
	return slices.DeleteFunc(n.Callouts().OfFilters(pod.proxy), func(c *Callout) bool {
		return c.filter == nil && c.Effect != TokensRejected || n.HasClusterFor(pod, c) || n.MayBeSupplied(pod.view, c)
	})
}

// failCallouts ends an Envoy step at the first filter that needs a missing cluster for the request.
func (n *Network) failCallouts(f *Flow, step *Step) {
	blocked := n.blockedCallouts(f.At)
	for i := 0; len(blocked) > 0 && i < len(step.Envoy.Steps); i++ {
		for _, c := range blocked {
			if failure := c.failureAt(step.Envoy, i, &f.Call); failure != nil {
				step.Callout = c
				step.endAt(i, "rejects the request because the proxy has no cluster "+c.Cluster, Outcome{Outcome: *failure, Reason: CalloutFailed})
				return
			}
		}
	}
}

// failureAt returns the response if one of Envoy's steps needs the callout, or nil.
func (c *Callout) failureAt(b *calls.Branch, index int, request *calls.Call) *calls.Outcome {
	if c.filter == nil {
		if !slices.Contains(b.Effects.KeyFetches, calls.KeyFetch{Step: index, Cluster: c.Cluster}) {
			return nil
		}
		const details = "jwt_authn_access_denied{Jwks_remote_fetch_is_failed}"
		return &calls.Outcome{Fate: Rejected, Status: http.StatusUnauthorized, Cluster: c.Cluster, Details: details}
	}
	if c.IsPicker {
		if !c.isPickerAt(b, index) {
			return nil
		}
		return &c.filter.failure
	}
	f, _ := b.Steps[index].Message.(*hcmv3.HttpFilter)
	namesCluster := f.GetConfigDiscovery() != nil || bytes.Contains(f.GetTypedConfig().GetValue(), []byte(c.Cluster))
	overrides := func(s calls.Step) bool { // a route can disable the filter, or give it another service
		settings, ok := s.Message.(interface{ GetTypedPerFilterConfig() map[string]*anypb.Any })
		return ok && settings.GetTypedPerFilterConfig()[c.filter.name] != nil
	}
	isOwnFilter := f.GetName() == c.filter.name && namesCluster
	if !isOwnFilter || slices.ContainsFunc(b.Steps, overrides) || !c.filter.applies(b, request) {
		return nil
	}
	return &c.filter.failure
}

// directHop connects a proxy to a DNS name without a cluster. iptables does not capture the proxy's own connections.
type directHop struct{}

func (directHop) forward(n *Network, f *Flow) (branches []branch) {
	answer := n.Resolve(f.At, f.Request.Host, f.Request.Port)
	step := Step{Object: answer.Object}
	if answer.Failure != "" || answer.Service == nil || len(answer.Records) == 0 {
		return finish(step, cmp.Or(answer.Failure, NotCaptured))
	}
	for _, group := range n.groupReplicas(answer.Records) {
		next, flow := n.connect(*f.to(netip.AddrPortFrom(group.endpoint.Address.Addr(), f.Destination.Port())))
		branches = append(branches, branch{group.share, &step, next, flow})
	}
	return branches
}

// inspect has nothing to add, because diff traces every such connection.
func (directHop) inspect(*Network, *Flow, *Fingerprint) {}
