package mesh

import "strconv"

// Addresses that stand for all interfaces, and those of the loopback one.
const (
	UnspecifiedIPv4 = "0.0.0.0"
	UnspecifiedIPv6 = "::"
	LoopbackIPv4    = "127.0.0.1"
	LoopbackIPv6    = "::1"
)

// Wildcards are what a proxy binds to for all interfaces, one for each of its
// address families, IPv4 first (Istio pilot/pkg/networking/core/util.go).
func (p *Proxy) Wildcards() []string { return p.ofFamilies(UnspecifiedIPv4, UnspecifiedIPv6) }

// Localhosts are the loopback addresses of the proxy's families, IPv4 first.
func (p *Proxy) Localhosts() []string { return p.ofFamilies(LoopbackIPv4, LoopbackIPv6) }

// HTTPProxyPort is the port on its loopback address where the proxy is an HTTP proxy for
// its application: its own HTTP_PROXY_PORT, or meshConfig.proxyHttpPort; 0: none.
func (p *Proxy) HTTPProxyPort() int {
	if n, err := strconv.Atoi(p.Metadata.HTTPProxyPort); err == nil {
		return n
	}
	return int(p.View.Config.GetProxyHttpPort())
}

func (p *Proxy) ofFamilies(v4, v6 string) []string {
	switch {
	case p.IPv4 && p.IPv6:
		return []string{v4, v6}
	case p.IPv6:
		return []string{v6}
	}
	return []string{v4}
}

// IsTrue reports a flag that is set: what strconv.ParseBool takes for true (Istio
// 1.31 pkg/model/proxy.go StringBool).
func (m *Metadata) IsTrue(name string) bool { return isTrue(m.Raw[name]) }

func isTrue(text string) bool {
	if text == "" { // of nearly all; an error costs memory
		return false
	}
	b, err := strconv.ParseBool(text)
	return err == nil && b
}

// OwnPorts are the ports that the proxy itself listens on: health and metrics.
func (p *Proxy) OwnPorts() []int {
	ports := []int{envPort(p, "ENVOY_STATUS_PORT", 15021), envPort(p, "ENVOY_PROMETHEUS_PORT", 15090)}
	for _, name := range []string{"ENVOY_SECURE_METRICS_PORT", "ENVOY_SECURE_MERGED_METRICS_PORT"} {
		if port := envPort(p, name, 0); port != 0 {
			ports = append(ports, port)
		}
	}
	return ports
}

func envPort(p *Proxy, name string, fallback int) int {
	text := proxyEnv(p, name)
	if text == "" {
		return fallback
	}
	if port, err := strconv.Atoi(text); err == nil {
		return port
	}
	return fallback
}

// proxyEnv is an environment variable of the proxy's container; empty: unset.
func proxyEnv(p *Proxy, name string) string {
	if p.Pod == nil || p.Pod.Proxy == nil {
		return ""
	}
	value := ""
	for _, e := range p.Pod.Proxy.Env {
		if e.Name == name {
			value = e.Value
		}
	}
	return value
}
