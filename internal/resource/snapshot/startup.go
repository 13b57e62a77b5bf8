package snapshot

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// PodStartup has the uncommon pod settings that can keep a pod in the mesh from starting or from using its proxy.
type PodStartup struct {
	// ProxyUser is the field of the pod's spec that gives its first container the proxy's user or group, 1337.
	ProxyUser string `json:",omitempty"`
	// NodeDNS is the dnsPolicy of a pod that does not use the cluster's DNS.
	NodeDNS   string     `json:",omitempty"`
	InitCalls []InitCall `json:",omitempty"`
	// DirectProbes are the probes that sidecar injection does not rewrite.
	DirectProbes []Probe `json:",omitempty"`
}

// PodChecks describes how the kubelet and Prometheus connect to a pod.
type PodChecks struct {
	Probes []Probe
	Scrape *Probe // from the prometheus.io annotations; can be nil
}

// Probe is a periodic request to a port of a pod.
type Probe struct {
	Field  string // in the pod's spec; empty for a scrape
	Scheme string // http, https, grpc or tcp
	Port   int    // 0 for a scrape of every container port
	Path   string // without the query
}

const (
	proxyID        = 1337
	proxyStatus    = 15020
	rewrittenProbe = "/app-health/"
)

func (b *Builder) addStartup(p *Pod, m *metav1.ObjectMeta, spec *corev1.PodSpec) {
	checks := PodChecks{Probes: probesOf(spec), Scrape: scrapeOf(m.Annotations)}
	startup := PodStartup{NodeDNS: nodeDNS(spec, p.Proxy != nil), InitCalls: initCalls(spec)}
	if i := slices.IndexFunc(spec.Containers, isApplication); i >= 0 {
		startup.ProxyUser = proxyUser(spec, &spec.Containers[i], "containers["+strconv.Itoa(i)+"]")
	}
	rewrite, err := strconv.ParseBool(m.Annotations["sidecar.istio.io/rewriteAppHTTPProbers"])
	if err == nil && !rewrite || m.Annotations["sidecar.istio.io/status"] != "" {
		startup.DirectProbes = checks.Probes
	}
	if startup.ProxyUser+startup.NodeDNS != "" || len(startup.InitCalls)+len(startup.DirectProbes) > 0 {
		if !startup.equal(b.intern.lastStartup) {
			b.intern.lastStartup = share(b.intern.startups, fmt.Sprintf("%#v", startup), new(startup))
		}
		p.Startup = b.intern.lastStartup
	}
	if len(checks.Probes) > 0 || checks.Scrape != nil {
		if last := b.intern.lastChecks; last == nil || !slices.Equal(last.Probes, checks.Probes) || !ptr.Equal(last.Scrape, checks.Scrape) {
			b.intern.lastChecks = share(b.intern.checks, fmt.Sprint(checks.Probes, checks.Scrape), new(checks))
		}
		p.Checks = b.intern.lastChecks
	}
}

func (s *PodStartup) equal(other *PodStartup) bool {
	return other != nil && s.ProxyUser == other.ProxyUser && s.NodeDNS == other.NodeDNS &&
		slices.Equal(s.InitCalls, other.InitCalls) && slices.Equal(s.DirectProbes, other.DirectProbes)
}

// share returns the first value that was stored under a key, so that replicas use one copy.
func share[T any](known map[string]*T, key string, value *T) *T {
	if known[key] == nil {
		known[key] = value
	}
	return known[key]
}

// IsProbed reports whether one of the pod's probes uses a port.
func (p *Pod) IsProbed(port int) bool {
	return p.Checks != nil && slices.ContainsFunc(p.Checks.Probes, func(probe Probe) bool { return probe.Port == port })
}

func isApplication(c corev1.Container) bool { return c.Name != ProxyContainerName }

// proxyUser returns the field that runs a container as the proxy's user or group, or "".
func proxyUser(spec *corev1.PodSpec, c *corev1.Container, field string) string {
	var own, inherited [2]*int64
	if s := c.SecurityContext; s != nil {
		own = [2]*int64{s.RunAsUser, s.RunAsGroup}
	}
	if s := spec.SecurityContext; s != nil {
		inherited = [2]*int64{s.RunAsUser, s.RunAsGroup}
	}
	for i, name := range [2]string{"securityContext.runAsUser", "securityContext.runAsGroup"} {
		if id := cmp.Or(own[i], inherited[i]); id == nil || *id != proxyID {
			continue
		}
		if own[i] != nil {
			return field + "." + name
		}
		return name
	}
	return ""
}

func nodeDNS(spec *corev1.PodSpec, hasProxy bool) string {
	switch policy := cmp.Or(spec.DNSPolicy, corev1.DNSClusterFirst); {
	case policy == corev1.DNSDefault:
		return string(policy)
	case policy == corev1.DNSClusterFirst && spec.HostNetwork && hasProxy: // Kubernetes falls back to Default
		return string(policy)
	case policy == corev1.DNSNone && spec.DNSConfig != nil && !slices.ContainsFunc(spec.DNSConfig.Nameservers, mayBeClusterDNS):
		return string(policy)
	}
	return ""
}

// publicResolvers are the networks of Google Public DNS, Cloudflare, Quad9 and OpenDNS. Any other server may forward to the cluster's DNS.
var publicResolvers = []string{"8.8.0.0/16", "1.1.1.0/24", "1.0.0.0/24", "9.9.9.0/24", "208.67.216.0/21"}

func mayBeClusterDNS(server string) bool {
	address, err := netip.ParseAddr(server)
	return err != nil || !slices.ContainsFunc(publicResolvers, func(cidr string) bool { return netip.MustParsePrefix(cidr).Contains(address) })
}

// probesOf returns the probes that connect to an application's port.
func probesOf(spec *corev1.PodSpec) (probes []Probe) {
	for i := range spec.Containers {
		c := &spec.Containers[i]
		for j, written := range [...]*corev1.Probe{c.StartupProbe, c.ReadinessProbe, c.LivenessProbe} {
			if written == nil || !isApplication(*c) {
				continue
			}
			if probe := probeOf(c, written); probe.Port != 0 && probe.Port != proxyStatus && !strings.HasPrefix(probe.Path, rewrittenProbe) {
				probe.Field = "containers[" + strconv.Itoa(i) + "]." + [...]string{"startupProbe", "readinessProbe", "livenessProbe"}[j]
				probes = append(probes, probe)
			}
		}
	}
	return probes
}

func probeOf(c *corev1.Container, p *corev1.Probe) Probe {
	number := func(port intstr.IntOrString) int {
		for _, declared := range c.Ports {
			if port.Type == intstr.String && declared.Name == port.StrVal {
				return int(declared.ContainerPort)
			}
		}
		return port.IntValue()
	}
	switch {
	case p.HTTPGet != nil && p.HTTPGet.Host == "":
		return httpProbe(string(p.HTTPGet.Scheme), number(p.HTTPGet.Port), cmp.Or(p.HTTPGet.Path, "/"))
	case p.TCPSocket != nil && p.TCPSocket.Host == "":
		return Probe{Scheme: "tcp", Port: number(p.TCPSocket.Port)}
	case p.GRPC != nil:
		return Probe{Scheme: "grpc", Port: int(p.GRPC.Port), Path: "/grpc.health.v1.Health/Check"}
	}
	return Probe{}
}

func httpProbe(scheme string, port int, path string) Probe {
	path, _, _ = strings.Cut(path, "?")
	probe := Probe{Scheme: "http", Port: port, Path: "/" + strings.TrimPrefix(path, "/")}
	if strings.EqualFold(scheme, "https") {
		probe.Scheme = "https"
	}
	return probe
}

func scrapeOf(annotations map[string]string) *Probe {
	if annotations["prometheus.io/scrape"] != "true" {
		return nil
	}
	port, _ := strconv.ParseUint(annotations["prometheus.io/port"], 10, 16)
	return new(httpProbe(annotations["prometheus.io/scheme"], int(port), cmp.Or(annotations["prometheus.io/path"], metricsPath)))
}

// trustedZtunnels returns istiod's CA_TRUSTED_NODE_ACCOUNTS, or "" if the value is not in the manifest.
func trustedZtunnels(c *corev1.Container) (accounts string) {
	for _, e := range c.Env {
		if e.Name == "CA_TRUSTED_NODE_ACCOUNTS" {
			accounts = e.Value
		}
	}
	return accounts
}

// digested omits xdslist.RequestLimitVariable, the values of unmodeled flags, the installerAnnotations and the chart's default
// for TrustedZtunnels, so that an earlier snapshot still equals its manifests.
func (i *Istiod) digested() any {
	i = new(*i)
	i.Env = slices.DeleteFunc(slices.Clone(i.Env), func(e EnvVar) bool { return e.Name == xdslist.RequestLimitVariable })
	for at := range i.Env {
		if !IstiodVariables[i.Env[at].Name] {
			i.Env[at].Value = ""
		}
	}
	if slices.ContainsFunc(installerAnnotations, func(key string) bool { return i.Annotations[key] != "" }) {
		i.Annotations = maps.Clone(i.Annotations)
		maps.DeleteFunc(i.Annotations, func(key, _ string) bool { return slices.Contains(installerAnnotations, key) })
		if len(i.Annotations) == 0 {
			i.Annotations = nil
		}
	}
	if i.TrustedZtunnels == "" || i.TrustedZtunnels == i.Namespace+"/ztunnel" {
		return i
	}
	return []any{i, i.TrustedZtunnels}
}
