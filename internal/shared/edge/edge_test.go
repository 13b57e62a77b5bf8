package edge

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestServiceListener(t *testing.T) {
	const aws, ocean = beta + "aws-load-balancer-", beta + "do-loadbalancer-"
	for _, test := range []struct {
		prefix, annotations string
		want                Listener
	}{
		{aws, "ssl-cert=arn", Listener{TerminatesTLS: true}},
		{aws, "ssl-cert=arn ssl-ports=8443 backend-protocol=ssl", Listener{}},
		{aws, "ssl-cert=arn ssl-ports=80,web backend-protocol=https", Listener{TerminatesTLS: true, Reencrypts: true, HTTP: true}},
		{aws, "type=external ssl-cert=arn backend-protocol=https", Listener{TerminatesTLS: true, KeepsSource: true}},
		{aws, "type=external target-group-attributes=a=b,proxy_protocol_v2.enabled=true", Listener{ProxyProtocol: true, KeepsSource: true}},
		{ocean, "certificate-id=1", Listener{TerminatesTLS: true, HTTP: true}},
		{ocean, "protocol=http tls-passthrough=true", Listener{}},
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
