package dataplane

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

func (p *Pod) startup() *snapshot.PodStartup { return cmp.Or(p.Startup, &noStartup) }

var noStartup snapshot.PodStartup

func (p *Pod) hasSidecar() bool { return p.HasProxy() && p.proxy.Kind == mesh.SidecarProxy }

// problem returns a problem that is caused by a field of the pod.
func (p *Pod) problem(reason Reason, field, cause, fix string) *StartupProblem {
	problem := &StartupProblem{Reason: reason, Cause: cause, Fix: fix}
	problem.Object, problem.Field = p.Definition(field)
	return problem
}

// injectionKey is equal for replicas, because a snapshot stores equal annotations once.
type injectionKey struct {
	view        *mesh.View
	annotations uintptr
}

func (n *Network) checkInjection(pod *Pod) *StartupProblem {
	if !pod.HasProxy() || !injector.Injected(pod.proxy) {
		return nil
	}
	key := injectionKey{pod.view, reflect.ValueOf(pod.Annotations).Pointer()}
	rejection, known := n.startup.rejections[key]
	if !known {
		rejection = cmp.Or(injector.Check(pod.view, pod.Annotations), injector.InvalidResources(pod.Annotations))
		n.startup.rejections[key] = rejection
	}
	if rejection == nil {
		return nil
	}
	return pod.rejected(rejection, "Correct or remove the annotation")
}

func (p *Pod) rejected(rejection *injector.Rejection, fix string) *StartupProblem {
	return p.problem(InjectionRejected, "metadata.annotations["+rejection.Annotation+"]",
		rejection.By+" rejects every new pod, because "+rejection.Problem, fix)
}

// checkInitContainers follows the connections that init containers open before the sidecar runs. Istio's CNI plugin has already
// redirected them to the sidecar's port. Without the plugin, istio-init runs last, so they leave the pod in plaintext.
func (n *Network) checkInitContainers(pod *Pod) *StartupProblem {
	initCalls := pod.startup().InitCalls
	if len(initCalls) == 0 || !pod.hasSidecar() || injector.StartsFirst(n.Mesh.Snapshot, pod.proxy) {
		return nil
	}
	const fix = `Start the sidecar first with the pod annotation sidecar.istio.io/nativeSidecar: "true"`
	for _, call := range initCalls {
		answer := n.Resolve(pod, call.Host, call.Port)
		if len(answer.Records) == 0 {
			continue
		}
		cause := fmt.Sprintf("an init container connects to %s:%d before the sidecar starts", call.Host, call.Port)
		to := netip.AddrPortFrom(answer.Records[0].Address.Addr(), uint16(call.Port))
		// The addresses of manifests are synthesized, so they cannot be compared with ranges.
		byAddress := pod.Annotations[excludeOutboundRanges] != "" || cmp.Or(pod.Annotations[includeOutboundRanges], "*") != "*"
		if n.usesCNI(pod) && !call.ProxyUser && !byAddress && capturesOutbound(pod.proxy, pod.proxy.CaptureAnnotations(), to) {
			return pod.problem(InitContainerBlocked, "spec."+call.Field, cause+", and Istio's CNI plugin redirects the connection to the sidecar",
				fmt.Sprintf("%s, or add port %d to %s", fix, call.Port, excludeOutboundPorts))
		}
		if call.Scheme != string(TCP) && n.needsMTLS(pod, &Request{Scheme: Scheme(call.Scheme), Host: call.Host, Port: call.Port}, to) {
			return pod.problem(InitContainerBlocked, "spec."+call.Field, cause+", but the server requires mutual TLS", fix)
		}
	}
	return nil
}

// needsMTLS reports whether a server rejects a connection that bypasses the client's sidecar, because it has no certificate.
func (n *Network) needsMTLS(client *Pod, r *Request, to netip.AddrPort) bool {
	f := Flow{Call: r.Call(), Request: r, From: client}
	f.Source, f.Destination = netip.AddrPortFrom(client.Address, clientPort), to
	last := Worst(n.trace(n.connect(f))).Last()
	return last.Outcome.Reason == NoFilterChain || last.Authorization.RequiresMTLS()
}

func (*Network) checkProxyDNS(pod *Pod) *StartupProblem {
	policy := pod.startup().NodeDNS
	if policy == "" || !pod.HasProxy() || !strings.Contains(pod.proxy.Config.GetDiscoveryAddress(), ".svc") {
		return nil
	}
	const cause = "the pod does not use the cluster's DNS, so its proxy cannot resolve the name of istiod"
	if !pod.HostNetwork {
		return pod.problem(NoClusterDNS, "spec.dnsPolicy", "with dnsPolicy "+policy+", "+cause, "Set dnsPolicy to ClusterFirst")
	}
	problem := pod.problem(NodeDNSUnknown, "spec.dnsPolicy", "with hostNetwork and dnsPolicy "+policy+", "+cause+
		", unless the node's resolver knows it", "Set dnsPolicy to ClusterFirstWithHostNet")
	problem.environmental = true
	return problem
}

// checkSidecarProbes sends the kubelet's probes through the sidecar. A TCP probe always succeeds, because Envoy accepts the connection.
func (n *Network) checkSidecarProbes(pod *Pod) *StartupProblem {
	for _, probe := range pod.startup().DirectProbes {
		if !pod.hasSidecar() || probe.Scheme == string(TCP) {
			continue
		}
		r := &Request{Scheme: Scheme(probe.Scheme), Host: pod.Address.String(), Port: probe.Port, Path: probe.Path}
		f := &Flow{Call: r.Call(), Request: r, At: pod}
		f.Via, f.Destination = calls.Inbound, netip.AddrPortFrom(pod.Address, uint16(probe.Port))
		if hop, flow := (inboundCaptureHop{}).route(n, f); hop != Envoy || !n.EnvoyFor(flow).MayDeny(&flow.Call) {
			continue
		}
		why := map[Reason]string{
			NoFilterChain: "the sidecar requires mutual TLS", DeniedByPolicy: "an AuthorizationPolicy denies the request",
		}[Worst(n.trace(InboundCapture, f)).Last().Outcome.Reason]
		if why != "" {
			return pod.problem(ProbeFails, "spec."+probe.Field,
				fmt.Sprintf("the probe is not rewritten, so the kubelet connects to port %d through the sidecar, and %s", probe.Port, why),
				`Set the pod annotation sidecar.istio.io/rewriteAppHTTPProbers to "true"`)
		}
	}
	return nil
}

func (n *Network) checkAmbientProbes(pod *Pod) *StartupProblem {
	ambientProbeSource := netpol.AmbientProbes.Addr()
	for i := 0; pod.Ambient && pod.Checks != nil && i < len(pod.Checks.Probes); i++ {
		port := pod.Checks.Probes[i].Port
		d := n.policies().Evaluate(netpol.Connection{From: netpol.Peer{Address: ambientProbeSource}, To: pod.peer(), Port: port})
		if d.Verdict == netpol.Denied {
			return &StartupProblem{
				Reason: ProbeMayBeBlocked, Object: d.Policies[0], Field: "spec.ingress", environmental: true,
				Cause: fmt.Sprintf("in ambient mode, the kubelet's probes come from %s. No NetworkPolicy allows this address on port %d, "+
					"so some network plugins drop the probes", ambientProbeSource, port),
				Fix: fmt.Sprintf("Allow ingress from the ipBlock %s/32", ambientProbeSource),
			}
		}
	}
	return nil
}

// checkZtunnel checks that istiod issues certificates to ztunnel (Istio security/pkg/server/ca/node_auth.go).
func (n *Network) checkZtunnel(pod *Pod) *StartupProblem {
	istiod := pod.view.Istiod
	if !pod.Ambient || istiod == nil || pod.home != pod.view.Home {
		return nil
	}
	var problem *StartupProblem
	for _, w := range n.ztunnelDaemonSets() {
		account := w.Namespace + "/" + cmp.Or(w.Template.ServiceAccount, "default")
		undiscovered := n.UndiscoveredNamespace(pod.view, w.Namespace)
		isInInput := w.Annotations[snapshot.AssumedAnnotation] == "" || w.Source.File != ""
		switch cluster := ZtunnelSetting(w, "ISTIO_META_CLUSTER_ID"); {
		case !strings.HasPrefix(cmp.Or(ZtunnelSetting(w, "CA_ADDRESS"), istiod.Name+"."), istiod.Name+"."): // it uses another CA
			return nil
		case istiod.TrustedZtunnels != "" && !slices.Contains(splitList(istiod.TrustedZtunnels), account):
			problem = &StartupProblem{
				Object: istiod.Ref(), Field: "env[CA_TRUSTED_NODE_ACCOUNTS]",
				Cause: "ztunnel runs as " + account + ", but istiod issues workload certificates only to " + istiod.TrustedZtunnels,
				Fix:   "Set the istiod chart's trustedZtunnelNamespace and trustedZtunnelName to the namespace and service account of ztunnel",
			}
		case cluster != "" && !authenticatesCluster(pod.view, cluster):
			problem = &StartupProblem{
				Object: w.Ref(), Field: "env[ISTIO_META_CLUSTER_ID]",
				Cause: "ztunnel claims to be in cluster " + cluster + ", but istiod authenticates only clients in cluster " + pod.view.Cluster,
				Fix:   "Set the ztunnel chart's multiCluster.clusterName to " + pod.view.Cluster,
			}
		case undiscovered != nil && isInInput:
			problem = &StartupProblem{
				Object: undiscovered.Ref(), Field: "metadata.labels",
				Cause: "discoverySelectors exclude the namespace of ztunnel, so istiod cannot find the ztunnel pods to authorize them",
				Fix:   "Label the namespace to match discoverySelectors",
			}
		default:
			return nil
		}
		problem.Reason = ZtunnelUntrusted
	}
	return problem
}

// authenticatesCluster reports whether a cluster name is that of istiod's own cluster, whose API server issued ztunnel's token.
// With several clusters, View.Cluster can be the name from --remote instead of istiod's own.
func authenticatesCluster(view *mesh.View, name string) bool {
	ownID := cmp.Or(view.Home.Snapshot.Membership().ClusterID, "Kubernetes")
	isOwnID := name == view.Cluster || view.Multicluster() && name == ownID
	return isOwnID || view.ClusterAliases[name] == ownID
}

// IsZtunnel reports whether a workload runs ztunnel.
func IsZtunnel(w *snapshot.Workload) bool {
	return w.Template != nil && w.Template.Proxy != nil && slices.Contains(w.Template.Proxy.Args, result.Ztunnel)
}

// ZtunnelSetting returns the value of an environment variable of ztunnel, or "".
func ZtunnelSetting(w *snapshot.Workload, name string) string {
	for _, variable := range w.Template.Proxy.Env {
		if variable.Name == name {
			return variable.Value
		}
	}
	return ""
}

func findZtunnels(snap *snapshot.Snapshot) (list []*snapshot.Workload) {
	for i := range snap.Workloads {
		if w := &snap.Workloads[i]; IsZtunnel(w) {
			list = append(list, w)
		}
	}
	return list
}
