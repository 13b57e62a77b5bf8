package e2e

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

// connections are many proxies' connections to istiod, which read all that is sent
// and keep nothing.
type connections struct {
	group       sync.WaitGroup
	complete    atomic.Int64 // that have every type
	listeners   atomic.Int64 // LDS responses
	assignments atomic.Int64 // EDS responses
}

// pace is below the 25 new streams a second that istiod takes with two processors.
const pace = 50 * time.Millisecond

// connectPods connects the agents of a cluster's pods and waits until they have what they
// are sent. An empty namespace or selector stands for all.
func connectPods(t testing.TB, i *istiod, c *cluster, namespace, selector string) *connections {
	t.Helper()
	pods, err := c.kube.CoreV1().Pods(namespace).List(t.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		t.Fatal(err)
	}
	var proxies []*corev3.Node
	for n := range pods.Items {
		proxies = append(proxies, agent(t, &pods.Items[n]))
	}
	return connect(t, i, proxies)
}

// connect opens a connection for each proxy, until the test ends.
func connect(t testing.TB, i *istiod, proxies []*corev3.Node) *connections {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	c := &connections{}
	t.Cleanup(func() {
		cancel()
		c.group.Wait()
	})
	arrivals := time.Tick(pace)
	for _, node := range proxies {
		<-arrivals
		c.group.Go(func() {
			err := c.follow(ctx, i.xds, node)
			for status.Code(err) == codes.ResourceExhausted { // A real proxy also reconnects after istiod's rate limit.
				<-arrivals
				err = c.follow(ctx, i.xds, node)
			}
			if err != nil && ctx.Err() == nil {
				t.Errorf("%s: %v", node.GetId(), err)
			}
		})
	}
	eventually(t, "all proxies to have their config", func() bool { return int(c.complete.Load()) == len(proxies) })
	return c
}

// follow is one proxy: it subscribes as Istio's agent does, by delta, and to the load
// assignments of its clusters and the routes of its first listeners.
func (c *connections) follow(ctx context.Context, address string, node *corev3.Node) error {
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithInitialWindowSize(1<<20), grpc.WithInitialConnWindowSize(1<<20), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	stream, err := discoveryv3.NewAggregatedDiscoveryServiceClient(conn).DeltaAggregatedResources(ctx)
	if err != nil {
		return err
	}
	if err := stream.Send(&discoveryv3.DeltaDiscoveryRequest{Node: node, TypeUrl: clusterType}); err != nil {
		return err
	}
	seen, subscribed := map[string]bool{}, map[string]bool{}
	for {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.GetTypeUrl() == listenerType {
			c.listeners.Add(1)
		}
		if response.GetTypeUrl() == endpointType {
			c.assignments.Add(1)
		}
		requests := []*discoveryv3.DeltaDiscoveryRequest{{TypeUrl: response.GetTypeUrl(), ResponseNonce: response.GetNonce()}}
		if response.GetTypeUrl() == clusterType {
			names := slices.DeleteFunc(assignmentsOf(response), func(name string) bool { return subscribed[name] })
			for _, name := range names {
				subscribed[name] = true
			}
			if len(names) > 0 || !seen[clusterType] {
				requests = append(requests, &discoveryv3.DeltaDiscoveryRequest{TypeUrl: endpointType, ResourceNamesSubscribe: names})
			}
		}
		if first := !seen[response.GetTypeUrl()]; first {
			seen[response.GetTypeUrl()] = true
			switch response.GetTypeUrl() {
			case clusterType:
				requests = append(requests, &discoveryv3.DeltaDiscoveryRequest{TypeUrl: listenerType})
			case listenerType:
				requests = append(requests, &discoveryv3.DeltaDiscoveryRequest{TypeUrl: routeType, ResourceNamesSubscribe: routeNamesOf(response)})
			}
			if len(seen) == 4 {
				c.complete.Add(1)
			}
		}
		for _, r := range requests {
			if err := stream.Send(r); err != nil {
				return err
			}
		}
	}
}

// assignmentsOf are the load assignments that clusters ask for.
func assignmentsOf(response *discoveryv3.DeltaDiscoveryResponse) (names []string) {
	for _, r := range response.GetResources() {
		cluster := &clusterv3.Cluster{}
		if r.GetResource().UnmarshalTo(cluster) == nil && cluster.GetType() == clusterv3.Cluster_EDS {
			names = append(names, cluster.GetName())
		}
	}
	return names
}

// routeNamesOf returns the route configurations that listeners refer to.
func routeNamesOf(response *discoveryv3.DeltaDiscoveryResponse) (names []string) {
	for _, r := range response.GetResources() {
		listener := &listenerv3.Listener{}
		if r.GetResource().UnmarshalTo(listener) != nil {
			continue
		}
		for _, chain := range append(listener.GetFilterChains(), listener.GetDefaultFilterChain()) {
			for _, filter := range chain.GetFilters() {
				manager := &hcmv3.HttpConnectionManager{}
				if filter.GetTypedConfig().UnmarshalTo(manager) == nil && manager.GetRds() != nil {
					names = append(names, manager.GetRds().GetRouteConfigName())
				}
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// awaitFullPush makes a change that affects every proxy until the test ends, and waits until istiod has pushed it.
func (c *connections) awaitFullPush(t testing.TB, i *istiod, in *cluster) {
	t.Helper()
	before := c.listeners.Load()
	change(t, in, `{apiVersion: security.istio.io/v1, kind: PeerAuthentication, metadata: {name: default, namespace: istio-system},
  spec: {mtls: {mode: PERMISSIVE}}}`)
	eventually(t, "istiod to push the change", func() bool { return c.listeners.Load() >= before+c.complete.Load() })
	eventually(t, "istiod to record the push", func() bool { return bytes.Contains(i.scrape(t), []byte("pilot_proxy_convergence_time")) })
}
