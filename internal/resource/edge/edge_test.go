package edge

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestServiceListener(t *testing.T) {
	const ocean = beta + "do-loadbalancer-"
	for _, test := range []struct {
		prefix, annotations string
		want                Listener
	}{
		{aws, "ssl-cert=arn internal=true", Listener{TerminatesTLS: true, Source: FromBalancer, Scheme: Internal}},
		{aws, "ssl-cert=arn ssl-ports=8443 backend-protocol=ssl", Listener{Source: FromBalancer}},
		{aws, "ssl-cert=arn ssl-ports=80,web backend-protocol=https",
			Listener{TerminatesTLS: true, Reencrypts: true, HTTP: true, Source: FromBalancer}},
		{aws, "type=external ssl-cert=arn backend-protocol=https", Listener{TerminatesTLS: true, Source: FromNode, Scheme: InternalByDefault}},
		{aws, "type=nlb target-group-attributes=a=b,proxy_protocol_v2.enabled=true", Listener{ProxyProtocol: true, Source: FromNode}},
		{aws, "nlb-target-type=ip scheme=internet-facing internal=true", Listener{Source: FromBalancer}},
		{aws, "nlb-target-type=ip target-group-attributes.443=preserve_client_ip.enabled=true", Listener{Source: FromClient}},
		{aws, "target-group-attributes=preserve_client_ip.enabled=false", Listener{Source: FromBalancer}},
		{ocean, "certificate-id=1", Listener{TerminatesTLS: true, HTTP: true, Source: FromBalancer}},
		{ocean, "protocol=tcp", Listener{Source: FromNode}},
		{ocean, "protocol=tcp type=REGIONAL", Listener{Source: FromBalancer}},
		{ocean, "protocol=http tls-passthrough=true", Listener{Source: FromBalancer}},
		{beta + "scw-loadbalancer-", "proxy-protocol-v2=80,443 certificate-ids=8443:a", Listener{ProxyProtocol: true, Source: FromBalancer}},
		{beta + "scw-loadbalancer-", "protocol-http=* http-backend-tls=443", Listener{HTTP: true, Reencrypts: true, Source: FromBalancer}},
		{beta + "linode-loadbalancer-", `port-443={"protocol":"https"}`, Listener{TerminatesTLS: true, HTTP: true, Source: FromBalancer}},
		{beta + "vultr-loadbalancer-", "https-ports=443 ssl=a ssl-pass-through=true", Listener{Source: FromBalancer}},
	} {
		p := Port{ServicePort: &corev1.ServicePort{Name: "web", Port: 443}, Service: map[string]string{}}
		for pair := range strings.FieldsSeq(test.annotations) {
			if name, value, _ := strings.Cut(pair, "="); Reads(test.prefix + name) {
				p.Service[test.prefix+name] = value
			}
		}
		if got := ServiceListener(p); got.Product == "" || named("", got) != test.want {
			t.Errorf("%s: got %+v, want %+v", test.annotations, got, test.want)
		}
	}
}

func TestALBRoutes(t *testing.T) {
	const forward = `{"forwardConfig": {"targetGroups": [{"serviceName": "gw", "servicePort": 80}, {"serviceName": "next", "weight": 0}]}}`
	const conditions = `[{"hostHeaderConfig": {"values": ["a.test"]}}, {"httpHeaderConfig": {"values": ["hunter2"]}}]`
	for settings, want := range map[[2]string][]Route{
		{forward, conditions}:                         {{Host: "a.test", Backend: "gw", Port: "80", Conditional: true}},
		{`{"RedirectConfig": {"Protocol": "HTTPS"}}`}: nil,
		{}: {{Host: "*", Port: "use-annotation", Status: 503}},
	} {
		stored := Redact(alb+"conditions.x", settings[1])
		p := Port{Class: "alb", Ingress: map[string]string{alb + "actions.x": settings[0], alb + "conditions.x": stored}}
		got := Routes(p, Route{Host: "*", Backend: "x", Port: "use-annotation"})
		if !slices.Equal(got, want) || strings.Contains(stored, "hunter2") {
			t.Errorf("%v: got %+v, want %+v", p.Ingress, got, want)
		}
	}
}

// A snapshot keeps only a part of the conditions, and must give the same routes as the manifest.
func FuzzALBRoutes(f *testing.F) {
	f.Add(`{"fixedResponseConfig": {"statusCode": "404"}}`, `[{"pathPatternConfig": {"values": ["/a"]}}, {"field": "http-header"}]`)
	f.Fuzz(func(t *testing.T, action, conditions string) {
		routes := func(conditions string) []Route {
			p := Port{Class: "alb", Ingress: map[string]string{alb + "actions.x": action, alb + "conditions.x": conditions}}
			return Routes(p, Route{Host: "*", Backend: "x", Port: "use-annotation"})
		}
		if got, want := routes(Redact(alb+"conditions.x", conditions)), routes(conditions); !slices.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestUntracedEdits(t *testing.T) {
	const passes, blocks, warns = "0 0", "1 0", "0 1"
	for name, want := range map[string]string{
		alb + "transforms.gw": blocks, alb + "backend-protocol-version": blocks, alb + "healthcheck-path": blocks,
		nginx + "whitelist-source-range": blocks, "haproxy.org/path-rewrite": blocks, "kubernetes.io/ingress.allow-http": blocks,
		beta + "azure-load-balancer-health-probe-request-path": blocks, beta + "load-balancer-source-ranges": blocks,
		"cloud.google.com/backend-config": blocks, "kubernetes.io/elb.class": blocks, digitalOcean + "protocol": blocks,
		alb + "ssl-policy": warns, "metallb.io/loadBalancerIPs": warns, "lbipam.cilium.io/ips": warns,
		alb + "tags": passes, alb + "scheme": passes, alb + "certificate-arn": passes, aws + "healthcheck-interval": passes,
		"cloud.google.com/neg-status": passes, "example.com/owner": passes, "acme.cert-manager.io/http01-ingress-class": passes,
	} {
		unmodeled, unverifiable := UntracedEdits(map[string]string{name: "a"}, map[string]string{name: "b"}, true)
		if got := fmt.Sprint(len(unmodeled), len(unverifiable)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
