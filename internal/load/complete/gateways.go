package complete

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// gateways applies the API server's defaults to the Gateway API, and makes what
// istiod makes of each Gateway that it deploys itself, where the input lacks it
// (GWA-28 to GWA-32).
func (c *completer) gateways() {
	var gateways []item[*gatewayv1.Gateway]
	var sets []item[*gatewayv1.ListenerSet]
	classes, have := map[string]string{}, map[target]bool{}
	for _, o := range c.read.Objects {
		gatewayapi.Default(o.Obj)
		switch obj := o.Obj.(type) {
		case *gatewayv1.Gateway:
			gateways = append(gateways, item[*gatewayv1.Gateway]{obj, o.Source})
		case *gatewayv1.ListenerSet:
			sets = append(sets, item[*gatewayv1.ListenerSet]{obj, o.Source})
		case *gatewayv1.GatewayClass:
			classes[obj.Name] = string(obj.Spec.ControllerName)
		case *appsv1.Deployment:
			have[target{"Deployment", obj.Namespace, obj.Name}] = true
		case *corev1.Service:
			have[target{"Service", obj.Namespace, obj.Name}] = true
		}
	}
	if !c.mesh.gateways.Enabled {
		return
	}
	sortItems(gateways)
	sortItems(sets)
	for _, g := range gateways {
		class := string(g.obj.Spec.GatewayClassName)
		controller, options := cmp.Or(classes[class], c.mesh.gateways.BuiltIn(class)), c.mesh.deploys
		options.Waypoint = controller == waypointController && c.mesh.ambient
		options.EastWest = controller == eastWestController && c.mesh.multiNetwork
		if class == snapshot.RemoteGatewayClass && c.mesh.multiNetwork {
			addressRemoteGateway(g.obj)
		}
		if controller != c.mesh.gateways.Controller && !options.Waypoint && !options.EastWest {
			continue
		}
		deployment, service := gatewayapi.Deployed(g.obj, c.admitted(g.obj, sets), options)
		exists := func(kind string) bool {
			return have[target{kind, g.obj.Namespace, service.Name}] || c.around.has(kind, g.obj.Namespace, service.Name)
		}
		if !gatewayapi.Managed(&g.obj.Spec, c.mesh.gateways.Manual) || exists("Deployment") || exists("Service") {
			if options.Waypoint {
				c.addressOwnWaypoint(g.obj)
			}
			continue
		}
		if refused := load.Refused(service); refused != "" {
			c.read.Gaps = append(c.read.Gaps, result.Gap{
				Kind: result.Assumed, Object: result.Ref{Kind: snapshot.GatewayKind, Namespace: g.obj.Namespace, Name: g.obj.Name, Source: g.source},
				Text: "the Gateway is not deployed, because the API server rejects its generated Service: " + refused,
			})
			continue
		}
		kind := result.Router
		switch {
		case options.Waypoint:
			kind = result.Waypoint
			c.addressWaypoint(g.obj, service.Name)
		case options.EastWest:
			kind = result.Waypoint
			c.placeEastWestGateway(g.obj, deployment, service)
		default:
			c.madeGateways++
		}
		c.deploy(g, kind, deployment, service)
	}
	sortItems(c.services)
}

// admitted are the ListenerSets of a Gateway, by namespace and name.
func (c *completer) admitted(g *gatewayv1.Gateway, sets []item[*gatewayv1.ListenerSet]) []*gatewayv1.ListenerSet {
	var out []*gatewayv1.ListenerSet
	for _, s := range sets {
		parent := &s.obj.Spec.ParentRef
		namespace := s.obj.Namespace
		if parent.Namespace != nil {
			namespace = string(*parent.Namespace)
		}
		var labels map[string]string
		if ns := c.namespace[s.obj.Namespace]; ns != nil {
			labels = ns.Labels
		}
		if string(parent.Name) == g.Name && namespace == g.Namespace && gatewayapi.Admits(&g.Spec, g.Namespace, s.obj.Namespace, labels) {
			out = append(out, s.obj)
		}
	}
	return out
}

// deploy adds the objects of a Gateway, with what ConfigMaps change of them.
func (c *completer) deploy(g item[*gatewayv1.Gateway], kind string, deployment *appsv1.Deployment, service *corev1.Service) {
	template := &deployment.Spec.Template
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	revision := c.gatewayRevision(g.obj)
	template.Annotations[labelRevision] = revision
	proxy := &template.Spec.Containers[0]
	proxy.Image = "docker.io/istio/proxyv2:" + c.mesh.versionOf(revision)
	proxy.Args = []string{"proxy", kind, "--domain", "$(POD_NAMESPACE).svc." + c.mesh.domain}
	if network := c.namespaceLabel(c.mesh.namespace, labelNetwork); network != "" && kind == result.Waypoint {
		template.Labels[labelNetwork] = cmp.Or(template.Labels[labelNetwork], network)
	}
	pod.Namespace = g.obj.Namespace
	c.environment(pod, proxy, c.mesh.settingsFor(&pod.ObjectMeta, revision), deployment.Name, revision, true)
	proxy.Env = append(proxy.Env, corev1.EnvVar{Name: "ISTIO_META_INTERCEPTION_MODE", Value: "REDIRECT"})
	if network := template.Labels["topology.istio.io/network"]; network != "" && kind == result.Router {
		proxy.Env = append(proxy.Env, corev1.EnvVar{Name: "ISTIO_META_NETWORK", Value: network}, corev1.EnvVar{Name: "ISTIO_META_REQUESTED_NETWORK_VIEW", Value: network})
	} else if network := cmp.Or(c.networks[revision], c.network); network != "" && kind == result.Router {
		proxy.Env = append(proxy.Env, corev1.EnvVar{Name: "ISTIO_META_NETWORK", Value: network})
	}
	sources := map[string]result.Source{} // of the last patch, by key
	for _, found := range c.overlays(g.obj) {
		overlay := found.obj
		for key := range overlay.Data {
			sources[key] = found.source
		}
		var bad error
		unfit := func(key string) {
			if bad != nil {
				c.read.Gaps = append(c.read.Gaps, result.Gap{
					Kind: result.Unmodelled, All: true, Object: result.Ref{Kind: "ConfigMap", Namespace: overlay.Namespace, Name: overlay.Name},
					Text: fmt.Sprintf("the patch in this ConfigMap's data.%s key cannot be applied to the resources that istiod generates for Gateway "+
						"%s/%s: %s", key, g.obj.Namespace, g.obj.Name, bad),
				})
			}
		}
		deployment, bad = patched(deployment, overlay.Data["deployment"])
		unfit("deployment")
		service, bad = patched(service, overlay.Data["service"])
		unfit("service")
	}
	if proxy, _ := snapshot.FindProxyContainer(&deployment.Spec.Template.Spec); proxy != nil && kind == result.Router {
		c.setDefaultLimits(&deployment.Spec.Template.ObjectMeta, proxy, revision)
	}
	provenance := generatedFrom(snapshot.GatewayKind, g.obj.Name)
	c.add(deployment, cmp.Or(sources["deployment"], g.source), provenance)
	c.add(service, cmp.Or(sources["service"], g.source), provenance)
	c.services = append(c.services, item[*corev1.Service]{service, g.source})
}

func (c *completer) gatewayRevision(g *gatewayv1.Gateway) string {
	return c.mesh.resolve(cmp.Or(g.Labels[labelRevision], c.namespaceLabel(g.Namespace, labelRevision), "default"))
}

func (c *completer) namespaceLabel(namespace, key string) string {
	if ns := c.namespace[namespace]; ns != nil {
		return ns.Labels[key]
	}
	return ""
}

// overlays are the ConfigMaps that change what is made: the oldest one for the class,
// and the Gateway's own (GWA-32).
func (c *completer) overlays(g *gatewayv1.Gateway) []item[*corev1.ConfigMap] {
	var ofClass, own []item[*corev1.ConfigMap]
	for _, o := range c.read.Objects {
		cm, ok := o.Obj.(*corev1.ConfigMap)
		if !ok {
			continue
		}
		if cm.Labels["gateway.istio.io/defaults-for-class"] == string(g.Spec.GatewayClassName) && cm.Namespace == c.mesh.namespace {
			ofClass = append(ofClass, item[*corev1.ConfigMap]{cm, o.Source})
		}
		if i := g.Spec.Infrastructure; i != nil && i.ParametersRef != nil && i.ParametersRef.Kind == "ConfigMap" &&
			i.ParametersRef.Name == cm.Name && cm.Namespace == g.Namespace {
			own = append(own, item[*corev1.ConfigMap]{cm, o.Source})
		}
	}
	slices.SortStableFunc(ofClass, func(a, b item[*corev1.ConfigMap]) int {
		return cmp.Or(a.obj.CreationTimestamp.Compare(b.obj.CreationTimestamp.Time), cmp.Compare(a.obj.Name, b.obj.Name))
	})
	if i := g.Spec.Infrastructure; i != nil && i.ParametersRef != nil && len(own) == 0 {
		ref := i.ParametersRef
		c.read.Gaps = append(c.read.Gaps, result.Gap{
			Kind: result.Assumed, All: true, Object: result.Ref{Kind: snapshot.GatewayKind, Namespace: g.Namespace, Name: g.Name},
			Text: fmt.Sprintf("parametersRef refers to %s %s/%s, which is not in the input and is assumed to be empty", ref.Kind, g.Namespace,
				ref.Name),
		})
	}
	return append(ofClass[:min(1, len(ofClass))], own...)
}

// patched is an object with a strategic merge patch laid on it; an empty one changes
// nothing, and so does one with an error, or whose result the API server would refuse.
func patched[T any, P interface {
	*T
	runtime.Object
}](obj P, text string) (P, error) {
	if text == "" {
		return obj, nil
	}
	changes, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		return obj, err
	}
	before, err := json.Marshal(obj)
	if err != nil {
		return obj, err
	}
	after, err := strategicpatch.StrategicMergePatch(before, changes, obj)
	if err != nil {
		return obj, err
	}
	out := P(new(T))
	if err := json.Unmarshal(after, out); err != nil {
		return obj, err
	}
	if refused := load.Refused(out); refused != "" {
		return obj, errors.New(refused)
	}
	return out, nil
}
