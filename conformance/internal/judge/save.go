package judge

import (
	"cmp"
	"strings"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"

	"istio.io/istio/pkg/bootstrap"
	"istio.io/istio/pkg/spiffe"

	"github.com/mesh-audit/mesh-audit/conformance/internal/mesh"
	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
	"github.com/mesh-audit/mesh-audit/conformance/internal/sent"
)

// Save writes what each proxy is sent into a folder. If template is not empty, it adds the bootstrap configuration.
func Save(m *mesh.Mesh, dir, template string) error {
	return Run(m, func(pod *corev1.Pod, kind string, raw Raw) error {
		all := &discovery.DeltaDiscoveryResponse{}
		for _, t := range report.Types {
			all.Resources = append(all.Resources, raw[t]...)
		}
		text, err := proto.Marshal(all)
		if err != nil {
			return err
		}
		p := sent.Proxy{
			Name: pod.Namespace + "/" + pod.Name, Kind: kind, Resources: text,
			Identity: spiffe.MustGenSpiffeURI(m.Config, pod.Namespace, cmp.Or(pod.Spec.ServiceAccountName, "default")),
		}
		for _, ip := range pod.Status.PodIPs {
			p.Addresses = append(p.Addresses, ip.IP)
		}
		if template != "" {
			c, err := newClient(pod, m.Config)
			if err != nil {
				return err
			}
			var text strings.Builder
			if err := bootstrap.New(bootstrap.Config{Node: c.agent}).WriteTo(template, &text); err != nil {
				return err
			}
			p.Bootstrap = text.String()
		}
		return p.Write(dir)
	})
}
