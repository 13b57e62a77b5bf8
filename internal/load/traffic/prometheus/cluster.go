package prometheus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"

	"github.com/prometheus/common/config"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"

	"github.com/mesh-audit/mesh-audit/internal/load/podport"
)

// cluster reaches Services through the Kubernetes API server.
type cluster struct {
	*Options
	config *rest.Config
	core   *rest.RESTClient
}

func newCluster(o *Options) (*cluster, error) {
	kubeconfig, err := o.Cluster()
	if err != nil {
		return nil, err
	}
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		return nil, err
	}
	settings := rest.CopyConfig(kubeconfig)
	settings.APIPath, settings.GroupVersion = "/api", &corev1.SchemeGroupVersion
	settings.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	settings.Timeout = 0 // it would become a parameter of the proxied URLs
	core, err := rest.RESTClientFor(settings)
	return &cluster{o, kubeconfig, core}, err
}

func (k *cluster) get(namespace, resource string) *rest.Request {
	return k.core.Get().Namespace(namespace).Resource(resource).Timeout(k.Timeout)
}

// namedService needs either get or list on Services. The roles for reading a mesh have only list.
func (k *cluster) namedService(ctx context.Context) (*endpoint, error) {
	service := &corev1.Service{}
	err := k.get(k.Target.namespace, "services").Name(k.Target.service).Do(ctx).Into(service)
	if apierrors.IsForbidden(err) {
		var list corev1.ServiceList
		err = k.get(k.Target.namespace, "services").Param("fieldSelector", "metadata.name="+k.Target.service).Do(ctx).Into(&list)
		if len(list.Items) == 1 {
			service = &list.Items[0]
		} else if err == nil {
			err = errors.New("it does not exist")
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read Service %s/%s: %w", k.Target.namespace, k.Target.service, err)
	}
	return k.endpointWithPods(ctx, service)
}

func (k *cluster) endpointWithPods(ctx context.Context, service *corev1.Service) (*endpoint, error) {
	e, err := endpointOf(service, k.Target.port)
	if err != nil || len(service.Spec.Selector) == 0 {
		return e, err
	}
	var list corev1.PodList
	selector := labels.Set(service.Spec.Selector).String()
	e.podsErr = k.get(service.Namespace, "pods").Param("labelSelector", selector).Param("limit", "500").Do(ctx).Into(&list)
	isReady := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
	e.pods = slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !slices.ContainsFunc(p.Status.Conditions, isReady) })
	slices.SortStableFunc(e.pods, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return e, nil
}

// connect tries the API server's proxy, and then port forwarding, which firewalls, NetworkPolicies and STRICT mTLS do not block.
func (k *cluster) connect(ctx context.Context, e *endpoint) (*Client, error) {
	if e.mixesData() {
		return nil, fmt.Errorf("cannot query %s: its pods are different Prometheus instances or shards, so each has only part of the data. "+
			"Specify a Service that has all of the data, such as Thanos Query", e)
	}
	proxyErr := errors.New("it cannot forward the credentials or TLS settings of --prometheus-config")
	if !k.HTTP.needsOwnConnection() {
		c, err := k.throughProxy(ctx, e)
		if err == nil {
			return c, nil
		}
		proxyErr = err
	}
	c, err := k.connectReplicas(ctx, e, k.throughPortForward)
	if err != nil {
		return nil, fmt.Errorf("cannot query %s\n  Service proxy: %w\n  port forwarding: %w\n%s", e, proxyErr, err, k.advice(e, proxyErr, err))
	}
	return c, nil
}

// throughProxy avoids the Service proxy if there are several replicas, because it picks a random one for each request
// (Kubernetes pkg/registry/core/service/storage, ResourceLocation).
func (k *cluster) throughProxy(ctx context.Context, e *endpoint) (*Client, error) {
	replicas := len(e.replicas())
	if replicas > 1 {
		c, err := k.connectReplicas(ctx, e, k.throughPodProxy)
		if err == nil {
			return c, nil
		}
	}
	c, err := k.openProxy(ctx, e, "services", e.proxyName())
	if err == nil && replicas > 1 {
		c.randomReplicas = replicas
	}
	return c, err
}

type podConnector func(context.Context, *endpoint, *corev1.Pod) (*Client, error)

// connectReplicas returns a client of the oldest pod, which also reads the traffic of the other replicas.
func (k *cluster) connectReplicas(ctx context.Context, e *endpoint, connect podConnector) (*Client, error) {
	pods := e.replicas()
	if len(pods) == 0 {
		return nil, cmp.Or(e.podsErr, errors.New("the Service selects no ready pod"))
	}
	c, err := connect(ctx, e, &pods[0])
	if err != nil {
		return nil, err
	}
	for i := 1; i < len(pods); i++ {
		replica, err := connect(ctx, e, &pods[i])
		if err != nil {
			k.Notef("warning: the data of replica %s/%s is not used: %v", pods[i].Namespace, pods[i].Name, err)
			continue
		}
		c.replicas = append(c.replicas, replica)
	}
	return c, nil
}

func (k *cluster) throughPodProxy(ctx context.Context, e *endpoint, pod *corev1.Pod) (*Client, error) {
	return k.openProxy(ctx, e, "pods", e.podProxyName(pod))
}

func (k *cluster) openProxy(ctx context.Context, e *endpoint, resource, name string) (*Client, error) {
	transport, err := rest.TransportFor(k.config)
	if err != nil {
		return nil, err
	}
	address := k.core.Get().Namespace(e.service.Namespace).Resource(resource).Name(name).SubResource("proxy").URL()
	return k.open(ctx, e.String(), address.JoinPath(e.prefix()), getOnly{config.NewHeadersRoundTripper(k.HTTP.headers(), transport)})
}

func (k *cluster) throughPortForward(ctx context.Context, e *endpoint, pod *corev1.Pod) (*Client, error) {
	forward := k.core.Post().Namespace(e.service.Namespace).Resource("pods").Name(pod.Name).SubResource("portforward").URL()
	address := &url.URL{Scheme: e.scheme(), Host: fmt.Sprintf("%s.%s.svc:%d", e.service.Name, e.service.Namespace, e.port.Port)}
	if k.HTTP.usesTLS() {
		address.Scheme = "https"
	}
	transport, err := k.HTTP.transportThrough(func(ctx context.Context, network, host string) (net.Conn, error) {
		if host != address.Host { // the OAuth 2.0 token endpoint
			return new(net.Dialer).DialContext(ctx, network, host)
		}
		return podport.Dial(ctx, k.config, forward, e.containerPort(pod))
	})
	if err != nil {
		return nil, err
	}
	return k.open(ctx, e.String(), address.JoinPath(e.prefix()), transport)
}

// getOnly makes the API library fall back to GET. The API server would authorize and audit a POST as a write.
type getOnly struct{ next http.RoundTripper }

func (t getOnly) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Method != http.MethodGet {
		return &http.Response{StatusCode: http.StatusMethodNotAllowed, Body: http.NoBody}, nil
	}
	return t.next.RoundTrip(request)
}
