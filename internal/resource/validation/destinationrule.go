package validation

import (
	"math/big"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"
	networking "istio.io/api/networking/v1alpha3"
)

func (c *checker) destinationRule(at *path, s *networking.DestinationRule) {
	c.wildcardDomain(at.key("host"), s.GetHost())
	c.trafficPolicy(at.key("trafficPolicy"), s.GetTrafficPolicy())
	names := map[string]bool{}
	for i, subset := range s.GetSubsets() {
		at := at.key("subsets").item(i)
		if names[subset.GetName()] {
			c.refuse(at.key("name"), "subset name %q is used more than once", subset.GetName())
		}
		names[subset.GetName()] = true
		c.label(at.key("name"), subset.GetName())
		c.kubernetesLabels(at.key("labels"), subset.GetLabels())
		c.trafficPolicy(at.key("trafficPolicy"), subset.GetTrafficPolicy())
	}
	c.exportTo(at.key("exportTo"), s.GetExportTo(), false)
	if s.GetWorkloadSelector() != nil {
		for i, namespace := range s.GetExportTo() {
			if namespace != "." && namespace != c.namespace {
				c.refuse(at.key("exportTo").item(i), "a DestinationRule with a workloadSelector can be exported only to its own namespace")
			}
		}
	}
	c.matchLabels(at.key("workloadSelector").key("matchLabels"), s.GetWorkloadSelector().GetMatchLabels())
}

func (c *checker) trafficPolicy(at *path, p *networking.TrafficPolicy) {
	switch {
	case p == nil:
		return
	case p.GetOutlierDetection() == nil && p.GetConnectionPool() == nil && p.GetLoadBalancer() == nil && p.GetTls() == nil &&
		p.PortLevelSettings == nil && p.GetTunnel() == nil && p.GetProxyProtocol() == nil && p.GetRetryBudget() == nil:
		c.refuse(at, "the value must not be empty")
	case p.GetTunnel() != nil && p.GetProxyProtocol() != nil:
		c.refuse(at.key("tunnel"), "a traffic policy cannot set both tunnel and proxyProtocol")
	}
	c.outlierDetection(at.key("outlierDetection"), p.GetOutlierDetection())
	c.connectionPool(at.key("connectionPool"), p.GetConnectionPool())
	c.loadBalancer(at.key("loadBalancer"), p.GetLoadBalancer())
	c.clientTLS(at.key("tls"), p.GetTls())
	for i, port := range p.GetPortLevelSettings() {
		at := at.key("portLevelSettings").item(i)
		if port.GetPort() == nil {
			c.refuse(at.key("port"), "a value is required")
		}
		if port.GetOutlierDetection() == nil && port.GetConnectionPool() == nil && port.GetLoadBalancer() == nil && port.GetTls() == nil {
			c.refuse(at, "the value must not be empty")
		}
		c.outlierDetection(at.key("outlierDetection"), port.GetOutlierDetection())
		c.connectionPool(at.key("connectionPool"), port.GetConnectionPool())
		c.loadBalancer(at.key("loadBalancer"), port.GetLoadBalancer())
		c.clientTLS(at.key("tls"), port.GetTls())
	}
	c.tunnel(at.key("tunnel"), p.GetTunnel())
}

func (c *checker) tunnel(at *path, t *networking.TrafficPolicy_TunnelSettings) {
	if t == nil {
		return
	}
	if p := t.GetProtocol(); p != "" && p != "CONNECT" && p != "POST" {
		c.refuse(at.key("protocol"), "the tunnel protocol must be CONNECT or POST, not %q", p)
	}
	c.fqdnOrAddress(at.key("targetHost"), t.GetTargetHost())
	c.port(at.key("targetPort"), int64(t.GetTargetPort()))
}

func (c *checker) outlierDetection(at *path, o *networking.OutlierDetection) {
	c.optionalDuration(at.key("baseEjectionTime"), o.GetBaseEjectionTime())
	c.optionalDuration(at.key("interval"), o.GetInterval())
	if !o.GetSplitExternalLocalOriginErrors() && o.GetConsecutiveLocalOriginFailures().GetValue() > 0 {
		c.refuse(at.key("consecutiveLocalOriginFailures"), "this field requires splitExternalLocalOriginErrors to be true")
	}
	c.percent(at.key("maxEjectionPercent"), o.GetMaxEjectionPercent())
	c.percent(at.key("minHealthPercent"), o.GetMinHealthPercent())
}

func (c *checker) connectionPool(at *path, p *networking.ConnectionPoolSettings) {
	c.pool(at, p)
	if k := p.GetHttp().GetHttp2KeepAlive(); k != nil {
		c.duration(at.key("http").key("http2KeepAlive").key("interval"), k.GetInterval())
		c.duration(at.key("http").key("http2KeepAlive").key("timeout"), k.GetTimeout())
	}
}

// pool is what a connection pool has in common with that of the mesh config.
func (c *checker) pool(at *path, p *networking.ConnectionPoolSettings) {
	if p != nil && p.GetHttp() == nil && p.GetTcp() == nil {
		c.refuse(at, "the connection pool settings must include http or tcp")
	}
	c.httpPool(at.key("http"), p.GetHttp())
	tcp, t := at.key("tcp"), p.GetTcp()
	c.notNegative(tcp.key("maxConnections"), t.GetMaxConnections())
	c.optionalDuration(tcp.key("connectTimeout"), t.GetConnectTimeout())
	c.optionalDuration(tcp.key("maxConnectionDuration"), t.GetMaxConnectionDuration())
	if t.GetIdleTimeout().AsDuration().Milliseconds() != 0 {
		c.duration(tcp.key("idleTimeout"), t.GetIdleTimeout())
	}
	c.optionalDuration(tcp.key("tcpKeepalive").key("time"), t.GetTcpKeepalive().GetTime())
	c.optionalDuration(tcp.key("tcpKeepalive").key("interval"), t.GetTcpKeepalive().GetInterval())
}

func (c *checker) httpPool(at *path, h *networking.ConnectionPoolSettings_HTTPSettings) {
	c.notNegative(at.key("http1MaxPendingRequests"), h.GetHttp1MaxPendingRequests())
	c.notNegative(at.key("http2MaxRequests"), h.GetHttp2MaxRequests())
	c.notNegative(at.key("maxRequestsPerConnection"), h.GetMaxRequestsPerConnection())
	c.notNegative(at.key("maxRetries"), h.GetMaxRetries())
	c.notNegative(at.key("maxConcurrentStreams"), h.GetMaxConcurrentStreams())
	c.optionalDuration(at.key("idleTimeout"), h.GetIdleTimeout())
	if h.GetH2UpgradePolicy() == networking.ConnectionPoolSettings_HTTPSettings_UPGRADE && h.GetUseClientProtocol() {
		c.refuse(at.key("useClientProtocol"), "useClientProtocol cannot be combined with h2UpgradePolicy UPGRADE")
	}
}

func (c *checker) loadBalancer(at *path, l *networking.LoadBalancerSettings) {
	c.consistentHash(at.key("consistentHash"), l.GetConsistentHash())
	if l.GetLocalityLbSetting() != nil && l.GetZoneAwareLbSetting() != nil {
		c.refuse(at.key("zoneAwareLbSetting"), "zoneAwareLbSetting cannot be combined with localityLbSetting")
	}
	c.localityLB(at.key("localityLbSetting"), l.GetLocalityLbSetting())
	c.zoneAwareLB(at.key("zoneAwareLbSetting"), l.GetZoneAwareLbSetting())
	c.backendUtilization(at.key("backendUtilization"), l.GetBackendUtilization())
	if w := l.GetWarmup(); w != nil {
		at := at.key("warmup")
		c.duration(at.key("duration"), w.GetDuration())
		if v := w.GetMinimumPercent().GetValue(); v > 100 {
			c.refuse(at.key("minimumPercent"), "percentage %g exceeds the maximum of 100", v)
		}
		if w.GetAggression() != nil && w.GetAggression().GetValue() <= 0 {
			c.refuse(at.key("aggression"), "warmup aggression must be greater than 0, not %g", w.GetAggression().GetValue())
		}
	}
}

func (c *checker) backendUtilization(at *path, u *networking.LoadBalancerSettings_BackendUtilizationLB) {
	for _, period := range []struct {
		name string
		*durationpb.Duration
	}{
		{"weightStabilizationPeriod", u.GetWeightStabilizationPeriod()},
		{"weightExpirationPeriod", u.GetWeightExpirationPeriod()},
		{"weightUpdatePeriod", u.GetWeightUpdatePeriod()},
	} {
		if d := period.AsDuration(); d < 0 {
			c.refuse(at.key(period.name), "duration %s must not be negative", d)
		}
	}
	for i, name := range u.GetMetricNamesForComputingUtilization() {
		if name == "" {
			c.refuse(at.key("metricNamesForComputingUtilization").item(i), "the value must not be empty")
		}
	}
}

func (c *checker) consistentHash(at *path, h *networking.LoadBalancerSettings_ConsistentHashLB) {
	if cookie := h.GetHttpCookie(); cookie != nil {
		if cookie.GetName() == "" {
			c.refuse(at.key("httpCookie").key("name"), "a value is required")
		}
		names := map[string]bool{}
		for i, attribute := range cookie.GetAttributes() {
			if name := attribute.GetName(); name == "" || names[name] {
				c.refuse(at.key("httpCookie").key("attributes").item(i).key("name"), "cookie attribute name %q is empty or is used more than once",
					name)
			}
			names[attribute.GetName()] = true
		}
	}
	if h.GetMinimumRingSize() != 0 && h.GetHashAlgorithm() != nil { // still read
		c.refuse(at.key("minimumRingSize"), "minimumRingSize cannot be combined with maglev or ringHash")
	}
	if h.GetMaglev() == nil {
		return
	}
	if n := h.GetMaglev().GetTableSize(); n >= 5000011 || n != 1 && !new(big.Int).SetUint64(n).ProbablyPrime(0) {
		c.refuse(at.key("maglev").key("tableSize"), "the Maglev table size must be a prime number below 5000011, not %d", n)
	}
}

// topologyLabels are the labels of nodes that localities come from.
var topologyLabels = map[string]bool{
	"topology.kubernetes.io/region": true, "topology.kubernetes.io/zone": true, "topology.istio.io/subzone": true,
}

func (c *checker) localityLB(at *path, l *networking.LocalityLoadBalancerSetting) {
	if len(l.GetDistribute()) > 0 && len(l.GetFailover()) > 0 {
		c.refuse(at.key("failover"), "failover and distribute cannot both be set in localityLbSetting")
		return
	}
	for i, label := range l.GetFailoverPriority() {
		if len(l.GetFailover()) > 0 && topologyLabels[label] {
			c.refuse(at.key("failoverPriority").item(i), "failoverPriority label %q cannot be combined with the failover field", label)
			return
		}
	}
	var from []string
	for i, d := range l.GetDistribute() {
		at := at.key("distribute").item(i)
		from = append(from, d.GetFrom())
		if !c.localityWeights(at.key("to"), d.GetTo()) {
			return
		}
		c.localities(at.key("to"), sorted(d.GetTo()))
	}
	c.localities(at.key("distribute"), from)
	for i, f := range l.GetFailover() {
		c.failover(at.key("failover").item(i), f.GetFrom(), f.GetTo())
	}
}

func (c *checker) localityWeights(at *path, weights map[string]uint32) bool {
	total := uint32(0)
	for _, locality := range sorted(weights) {
		w := weights[locality]
		if w < 1 || w > 100 {
			c.refuse(at.key(locality), "locality weight %d is not between 1 and 100", w)
			return false
		}
		total += w
	}
	if total != 100 {
		c.refuse(at, "the locality weights add up to %d, not 100", total)
	}
	return total == 100
}

// localities checks that none covers another, and that * stands at an end. Of a
// wildcard only what comes after it is looked at, as Istio does.
func (c *checker) localities(at *path, list []string) {
	for i, locality := range list {
		star := strings.IndexByte(locality, '*')
		parts := strings.SplitN(locality, "/", 3)
		for _, part := range parts {
			if part == "" || star >= 0 && star < len(locality)-1 {
				c.refuse(at, "locality %q must have the form region/zone/subzone, and can have the wildcard * only at the end", locality)
				return
			}
		}
		for _, other := range list[:i] {
			if covers(other, parts) || star < 0 && covers(locality, strings.SplitN(other, "/", 3)) {
				c.refuse(at, "localities %q and %q overlap", locality, other)
				return
			}
		}
	}
}

// covers reports that a locality is another one, or one above it.
func covers(locality string, parts []string) bool {
	own := strings.SplitN(locality, "/", 3)
	if len(own) > len(parts) {
		return false
	}
	for i, part := range own {
		if part != "*" && part != parts[i] {
			return false
		}
	}
	return true
}

func (c *checker) failover(at *path, from, to string) {
	if from == to {
		c.refuse(at, "the \"from\" and \"to\" regions of a failover must differ, but both are %q", from)
	}
	if strings.ContainsAny(from+to, "/*") {
		c.refuse(at, "failover from %q to %q: both values must be region names without wildcards", from, to)
	}
}

func (c *checker) zoneAwareLB(at *path, l *networking.ZoneAwareLoadBalancerSetting) {
	for i, label := range l.GetFailoverPriority() {
		if topologyLabels[label] {
			c.refuse(at.key("failoverPriority").item(i),
				"failoverPriority label %q is not allowed, because zone-aware load balancing already orders endpoints by region and zone", label)
		}
	}
	for i, f := range l.GetFailover() {
		c.failover(at.key("failover").item(i), f.GetFrom(), f.GetTo())
	}
}

func (c *checker) clientTLS(at *path, t *networking.ClientTLSSettings) {
	if t == nil {
		return
	}
	const configMap = "configmap://"
	if name, found := strings.CutPrefix(t.GetCredentialName(), configMap); found {
		if namespace, name, _ := strings.Cut(name, "/"); namespace == "" || name == "" || namespace != c.namespace {
			c.refuse(at.key("credentialName"), "%q must have the form configmap://NAMESPACE/NAME, where "+
				"NAMESPACE is this resource's namespace", t.GetCredentialName())
		}
	}
	simple, mutual := t.GetMode() == networking.ClientTLSSettings_SIMPLE, t.GetMode() == networking.ClientTLSSettings_MUTUAL
	if t.GetInsecureSkipVerify().GetValue() {
		if (simple || mutual) && (t.GetCaCertificates() != "" || t.SubjectAltNames != nil) || simple && t.GetCredentialName() != "" {
			c.refuse(at.key("insecureSkipVerify"), "insecureSkipVerify cannot be combined with certificate verification settings")
		}
	}
	switch {
	case (simple || mutual) && t.GetCredentialName() != "":
		if t.GetClientCertificate()+t.GetCaCertificates()+t.GetPrivateKey()+t.GetCaCrl() != "" {
			c.refuse(at.key("credentialName"), "credentialName cannot be combined with certificate file paths")
		}
	case mutual && t.GetClientCertificate() == "":
		c.refuse(at.key("clientCertificate"), "this field is required for TLS mode MUTUAL")
	case mutual && t.GetPrivateKey() == "":
		c.refuse(at.key("privateKey"), "this field is required for TLS mode MUTUAL")
	}
}
