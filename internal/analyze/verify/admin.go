package verify

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/remotecommand"

	"github.com/mesh-audit/mesh-audit/internal/load/podport"
)

// defaultAdminPort is the default port of Envoy's admin interface, which listens on localhost only.
const defaultAdminPort = 15000

// question is one request to Envoy's admin interface. Secrets are never asked for.
type question struct{ xdsType, query string }

var questions = []question{
	{"lds", "config_dump?resource=dynamic_listeners"},
	{"rds", "config_dump?resource=dynamic_route_configs"},
	{"cds", "config_dump?resource=dynamic_warming_clusters"},
	{"cds", "config_dump?resource=dynamic_active_clusters"},
	{"eds", "config_dump?include_eds&resource=dynamic_endpoint_configs"},
}

// Admin reads the config of running proxies from their Envoys, through the API
// server: by port-forward, or where that is not allowed by exec.
type Admin struct {
	config *rest.Config
	client rest.Interface
	port   int32
}

// NewAdmin makes the clients.
func NewAdmin(config *rest.Config) (*Admin, error) {
	core := rest.CopyConfig(config)
	core.APIPath, core.GroupVersion, core.NegotiatedSerializer = "/api", &corev1.SchemeGroupVersion, scheme.Codecs.WithoutConversion()
	client, err := rest.RESTClientFor(core)
	if err != nil {
		return nil, fmt.Errorf("cannot create a Kubernetes client: %w", err)
	}
	return &Admin{config: config, client: client, port: defaultAdminPort}, nil
}

// WithPort returns a client for proxies with the given ProxyConfig.proxyAdminPort. Zero selects the default.
func (a *Admin) WithPort(port int32) *Admin {
	return &Admin{config: a.config, client: a.client, port: cmp.Or(port, defaultAdminPort)}
}

// pod begins a request to a subresource of a pod.
func (a *Admin) pod(namespace, name, subresource string) *rest.Request {
	return a.client.Post().Resource("pods").Namespace(namespace).Name(name).SubResource(subresource)
}

// Read returns what the Envoy of a pod has. The error tells why neither way worked.
func (a *Admin) Read(ctx context.Context, namespace, pod string) (*Actual, error) {
	actual, forwarded := a.forward(ctx, namespace, pod)
	if forwarded == nil {
		return actual, nil
	}
	if ctx.Err() != nil {
		return nil, forwarded
	}
	actual, executed := a.exec(ctx, namespace, pod)
	if executed == nil {
		actual.note("the proxy's configuration was read with pod exec, because port forwarding failed: %s", oneLine(forwarded))
		return actual, nil
	}
	return nil, fmt.Errorf("cannot reach Envoy admin port %d of pod %s/%s. Port forwarding failed: %s. Exec also failed: %s",
		a.port, namespace, pod, oneLine(forwarded), oneLine(executed))
}

func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// ask collects the answers to all questions.
func ask(from string, get func(query string) ([]byte, error)) (*Actual, error) {
	dump := NewDump(from)
	dump.parts = true
	dump.actual.NotTold["ecds"] = "--live does not fetch extension configurations (ECDS) from the proxy"
	for _, q := range questions {
		text, err := get(q.query)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", q.query, err)
		}
		dump.actual.add(q.xdsType, nil)
		dump.warmingClusters = strings.HasSuffix(q.query, "warming_clusters")
		if err := dump.Add(text); err != nil {
			return nil, fmt.Errorf("%s: %w", q.query, err)
		}
	}
	dump.clusters = true
	return dump.Actual(), nil
}

// exec asks through the agent in the proxy's container.
func (a *Admin) exec(ctx context.Context, namespace, pod string) (*Actual, error) {
	return ask(fmt.Sprintf("Envoy in pod %s/%s (read with exec)", namespace, pod), func(query string) ([]byte, error) {
		options := &corev1.PodExecOptions{Container: "istio-proxy", Command: []string{"pilot-agent", "request", "GET", query}, Stdout: true, Stderr: true}
		if a.port != defaultAdminPort {
			options.Command = append(options.Command, fmt.Sprintf("--debug-port=%d", a.port))
		}
		url := a.pod(namespace, pod, "exec").VersionedParams(options, scheme.ParameterCodec).URL()
		old, err := remotecommand.NewSPDYExecutor(a.config, http.MethodPost, url)
		if err != nil {
			return nil, err
		}
		socket, err := remotecommand.NewWebSocketExecutor(a.config, http.MethodGet, url.String())
		if err != nil {
			return nil, err
		}
		executor, err := remotecommand.NewFallbackExecutor(socket, old, podport.WebSocketRefused)
		if err != nil {
			return nil, err
		}
		var out, said bytes.Buffer
		if err := executor.StreamWithContext(ctx, remotecommand.StreamOptions{Stdout: &out, Stderr: &said}); err != nil {
			return nil, fmt.Errorf("%w %s", err, bytes.TrimSpace(said.Bytes()))
		}
		return out.Bytes(), nil
	})
}
