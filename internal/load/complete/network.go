package complete

import (
	"cmp"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const labelNetwork = "topology.istio.io/network"

// readMembership reads the networks that the cluster's own installation assigns to injected proxies. With the remote profile,
// the webhook also determines their cluster ID.
func (c *completer) readMembership(overrides snapshot.Overrides) {
	c.networks = map[string]string{}
	declare := func(labels map[string]string, network string) {
		if network != "" {
			c.networks[cmp.Or(labels[labelRevision], "default")] = network
		}
	}
	for _, o := range c.read.Objects {
		switch obj := o.Obj.(type) {
		case *appsv1.Deployment:
			declare(obj.Labels, obj.Annotations[snapshot.NetworkAnnotation])
		case *admissionv1.MutatingWebhookConfiguration:
			declare(obj.Labels, obj.Annotations[snapshot.NetworkAnnotation])
			c.mesh.cluster = cmp.Or(overrides.Env["CLUSTER_ID"], obj.Annotations[snapshot.ClusterIDAnnotation], c.mesh.cluster)
		case *corev1.ConfigMap:
			if strings.HasPrefix(obj.Name, "istio-sidecar-injector") {
				var values struct{ Global struct{ Network string } }
				_ = yaml.Unmarshal([]byte(obj.Data["values"]), &values) // invalid values declare no network
				declare(obj.Labels, values.Global.Network)
			}
		}
	}
}

// injectedNetwork infers the chart value global.network for installations that do not show it.
// Istio requires the system namespace, meshNetworks and the gateways to agree with that value.
func (c *completer) injectedNetwork(controlPlane *load.Result) (network string) {
	if system := c.namespace[c.mesh.namespace]; system != nil && system.Labels[labelNetwork] != "" {
		return system.Labels[labelNetwork]
	}
	for _, o := range controlPlane.Objects {
		if config, ok := o.Obj.(*corev1.ConfigMap); ok && config.Namespace == c.mesh.namespace {
			network = max(network, networkOfRegistry(config.Data["meshNetworks"], c.mesh.cluster))
		}
	}
	if network != "" {
		return network
	}
	for _, o := range c.read.Objects {
		t := effect.PodTemplate(o.Obj)
		for i := 0; t != nil && t.Labels[labelNetwork] != "" && i < len(t.Spec.Containers); i++ {
			if environment(&t.Spec.Containers[i])["ISTIO_META_REQUESTED_NETWORK_VIEW"] == t.Labels[labelNetwork] {
				network = max(network, t.Labels[labelNetwork]) // max makes the result independent of the input order
			}
		}
	}
	return network
}

// checkNetworkLabel records that manifests lack the label which sets the network of ambient workloads,
// although the injector's values or an east-west gateway name a network. Istio's guide sets that label with kubectl.
func (c *completer) checkNetworkLabel() {
	isManifests := c.around.Running == nil && c.madePods > 0
	if !isManifests || !c.mesh.multiNetwork || c.namespaceLabel(c.mesh.namespace, labelNetwork) != "" {
		return
	}
	namesNetwork := func(o load.Object) bool {
		g, isGateway := o.Obj.(*gatewayv1.Gateway)
		return isGateway && g.Spec.GatewayClassName == snapshot.EastWestClass && g.Labels[labelNetwork] != ""
	}
	if len(c.networks) > 0 || slices.ContainsFunc(c.read.Objects, namesNetwork) {
		c.missingLabels = append(c.missingLabels, unseen.NetworkLabel(c.mesh.namespace))
	}
}

func networkOfRegistry(meshNetworks, cluster string) (network string) {
	var config struct {
		Networks map[string]struct {
			Endpoints []struct{ FromRegistry string }
		}
	}
	_ = yaml.Unmarshal([]byte(meshNetworks), &config) // package mesh reports invalid text
	for name, n := range config.Networks {
		for _, e := range n.Endpoints {
			if e.FromRegistry == cluster {
				network = max(network, name)
			}
		}
	}
	return network
}
