package genmesh

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// objects derives the cluster's objects from the single-cluster mesh.
func (c *cluster) objects() []M {
	absent, podNames := map[string]bool{}, map[string]bool{}
	for _, o := range c.out {
		name := str(child(o, "metadata")["name"])
		if kind := o["kind"]; (kind == "Pod" || kind == "Service") && !strings.HasPrefix(name, eastWest) {
			absent[objectID(kind, o, name)] = c.chance(28)
			podNames[name] = podNames[name] || kind == "Pod"
		}
	}
	addresses := strings.NewReplacer("10.20.", c.podPrefix, "10.96.", c.vipPrefix, "region-1", fmt.Sprintf("region-%d", c.index+1))
	relocate := func(text string) string {
		if podNames[text] {
			return text + c.podSuffix
		}
		return addresses.Replace(text)
	}
	var out []M
	for _, original := range c.out {
		o := copyValue(original, func(text string) string { return text }).(M)
		if !c.keeps(o, absent) {
			continue
		}
		switch o["kind"] {
		case "Pod", "Service", "EndpointSlice", "Node", "WorkloadEntry":
			o = copyValue(o, relocate).(M)
		}
		out = append(out, o)
	}
	proxyNetwork := pick(c.gen, c.network, c.network, c.network, c.network, c.network, "")
	for _, o := range out {
		c.vary(o, out, proxyNetwork)
	}
	return append(out, c.controlPlane()...)
}

func objectID(kind any, neighbor M, name any) string {
	return fmt.Sprint(kind, "/", child(neighbor, "metadata")["namespace"], "/", name)
}

// copyValue copies a value deeply and rewrites its strings.
func copyValue(v any, rewrite func(string) string) any {
	switch v := v.(type) {
	case string:
		return rewrite(v)
	case M:
		out := M{}
		for key, value := range v {
			out[key] = copyValue(value, rewrite)
		}
		return out
	case L:
		out := slices.Clone(v)
		for i := range out {
			out[i] = copyValue(out[i], rewrite)
		}
		return out
	}
	return v
}

// keeps decides whether the cluster has an object, and removes absent pods from an EndpointSlice.
// A cluster without istiod keeps some Istio configuration, which must have no effect.
func (c *cluster) keeps(o M, absent map[string]bool) bool {
	meta := child(o, "metadata")
	switch o["kind"] {
	case "Namespace", "Node":
		return true
	case "ConfigMap", "Deployment":
		return meta["namespace"] != system || !strings.HasPrefix(str(meta["name"]), "istio")
	case "Gateway": // Completing this cluster on its own would deploy the gateway.
		return c.primary && c.chance(90)
	case "Pod", "Service":
		return !absent[objectID(o["kind"], o, meta["name"])]
	case "EndpointSlice":
		o["endpoints"] = slices.DeleteFunc(items(o["endpoints"]), func(e any) bool {
			target, _ := e.(M)["targetRef"].(M)
			return absent[objectID("Pod", o, target["name"])]
		})
		return !absent[objectID("Service", o, child(meta, "labels")["kubernetes.io/service-name"])]
	}
	return c.chance(85)
}

func (c *cluster) vary(o M, all []M, proxyNetwork string) {
	meta := child(o, "metadata")
	switch o["kind"] {
	case "Namespace":
		if meta["name"] == system && c.networksBy == byNamespaceLabel {
			child(meta, "labels")[networkLabel] = c.network
		} else if c.chance(15) {
			child(meta, "labels")["team"] = pick(c.gen, "red", "blue")
		}
	case "WorkloadEntry":
		meta["name"] = str(meta["name"]) + c.podSuffix
	case "Pod":
		c.varyPod(o, proxyNetwork)
	case "Service":
		if meta["name"] == eastWest {
			c.exposeGateway(o)
		} else if c.chance(30) {
			c.divergeService(o, all)
		}
	}
}

func (c *cluster) varyPod(o M, network string) {
	labels, spec := child(child(o, "metadata"), "labels"), child(o, "spec")
	delete(labels, networkLabel)
	if network != "" && c.chance(5) {
		network = "net-2"
		labels[networkLabel] = network
	}
	if c.chance(30) {
		spec["hostname"], spec["subdomain"] = pick(c.gen, "member-0", "member-1"), labels["app"]
	}
	if c.chance(10) {
		spec["serviceAccountName"] = "only-" + c.id
	}
	for _, container := range items(spec["containers"]) {
		proxy := container.(M)
		if proxy["name"] != "istio-proxy" {
			continue
		}
		setEnv(proxy, "SERVICE_ACCOUNT", str(spec["serviceAccountName"]))
		setEnv(proxy, "ISTIO_META_CLUSTER_ID", c.id)
		setEnv(proxy, "ISTIO_META_NETWORK", network)
		if labels["app"] == eastWest {
			setEnv(proxy, "ISTIO_META_REQUESTED_NETWORK_VIEW", pick(c.gen, network, network, ""))
		} else if c.chance(20) {
			setEnv(proxy, "ISTIO_META_DNS_CAPTURE", "true")
		}
	}
}

// exposeGateway gives the east-west gateway's Service up to three external addresses.
func (c *cluster) exposeGateway(o M) {
	labels, spec := child(child(o, "metadata"), "labels"), child(o, "spec")
	if c.networksBy == byNamespaceLabel || c.network != "" && c.chance(30) {
		labels[networkLabel] = c.network
	}
	if c.chance(15) {
		labels["networking.istio.io/gatewayPort"] = pick(c.gen, "15021", "443")
	}
	if c.chance(25) {
		spec["ports"] = append(items(spec["ports"]), tcpPort("tcp-hbone", 15008))
	}
	spec["type"] = "LoadBalancer"
	balancer := child(child(o, "status"), "loadBalancer")
	for i := range pick(c.gen, 0, 1, 1, 1, 2, 3) {
		ip := fmt.Sprintf("198.51.100.%d", 60*c.index+i+1)
		if c.chance(10) {
			ip = fmt.Sprintf("2001:db8::%d", 60*c.index+i+1)
		}
		if c.chance(20) {
			spec["externalIPs"] = append(items(spec["externalIPs"]), ip)
		} else {
			balancer["ingress"] = append(items(balancer["ingress"]), M{"ip": ip})
		}
	}
}

// divergeService makes a Service differ from its namesakes in other clusters.
func (c *cluster) divergeService(o M, all []M) {
	meta, spec := child(o, "metadata"), child(o, "spec")
	ports := items(spec["ports"])
	if len(ports) == 0 || spec["type"] != "ClusterIP" {
		return
	}
	switch first := ports[0].(M); c.r.Intn(7) {
	case 0:
		first["port"] = 7000 + c.index
	case 1:
		renamePort(o, first, pick(c.gen, "tcp-renamed", "http-renamed"), all)
	case 2:
		child(meta, "annotations")["networking.istio.io/exportTo"] = pick(c.gen, ".", "*", "shop,istio-system")
	case 3:
		child(meta, "annotations")["alpha.istio.io/kubernetes-serviceaccounts"] = "named-in-" + c.id
	case 4:
		meta["creationTimestamp"] = c.stamp()
	case 5: // This address can belong to another Service in another cluster.
		ip := fmt.Sprintf("10.96.9.%d", c.between(1, 3))
		if !slices.ContainsFunc(all, func(other M) bool { return other["kind"] == "Service" && child(other, "spec")["clusterIP"] == ip }) {
			spec["clusterIP"], spec["clusterIPs"] = ip, L{ip}
		}
	case 6:
		spec["clusterIP"], spec["clusterIPs"] = "None", L{"None"}
	}
}

// renamePort renames a port in a Service and in its EndpointSlices.
func renamePort(service, port M, name string, all []M) {
	id := objectID("Service", service, child(service, "metadata")["name"])
	for _, o := range all {
		if o["kind"] != "EndpointSlice" || objectID("Service", o, child(child(o, "metadata"), "labels")["kubernetes.io/service-name"]) != id {
			continue
		}
		for _, p := range items(o["ports"]) {
			if p.(M)["name"] == str(port["name"]) {
				p.(M)["name"] = name
			}
		}
	}
	port["name"] = name
}

// controlPlane returns the cluster's istiods, mesh ConfigMaps and declared network gateways.
func (c *cluster) controlPlane() []M {
	g := *c.gen
	g.out, g.mesh, g.istiodEnv = nil, maps.Clone(g.mesh), maps.Clone(g.istiodEnv)
	g.istiodEnv["CLUSTER_ID"] = c.id
	if c.primary && !c.ambient && c.chance(20) {
		g.mesh["trustDomain"], g.mesh["trustDomainAliases"] = c.id+".example", pick(c.gen, L{}, L{"cluster.local"})
	}
	if c.primary {
		g.makeControlPlane()
	}
	if c.network != "" && c.chance(25) {
		gateway := g.add(gatewayAPIv1, "Gateway", system, "declared", M{
			"labels": M{networkLabel: pick(c.gen, "net-1", "net-2")},
			"spec": M{
				"gatewayClassName": pick(c.gen, "istio-remote", "istio-remote", "other"),
				"addresses":        L{M{"type": "IPAddress", "value": pick(c.gen, "198.51.100.1", "198.51.100.250")}},
				"listeners":        L{M{"name": "cross-network", "port": 15443, "protocol": "TLS", "tls": M{"mode": "Passthrough"}}},
			},
		})
		child(gateway, "metadata")["uid"] = "declared-" + c.id
	}
	return g.out
}
