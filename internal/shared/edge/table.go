package edge

import "encoding/json"

const beta = "service.beta.kubernetes.io/"

var serviceBalancers = []row[Listener]{
	// An NLB follows buildListenerSpec in aws-load-balancer-controller, and a classic one buildListener in cloud-provider-aws.
	{"AWS", "service.k8s.aws/nlb eks.amazonaws.com/nlb", beta + "aws-load-balancer-",
		"type ssl-cert ssl-ports backend-protocol proxy-protocol proxy-protocol-per-target-group target-group-attributes",
		func(p *Port) Listener {
			network := p.Class != "" || p.lists("type", "nlb", "nlb-ip", "external")
			tls := p.has("ssl-cert") && (!p.has("ssl-ports") || p.listedIn("ssl-ports"))
			https := tls && !network && p.lists("backend-protocol", "https")
			return Listener{
				TerminatesTLS: tls, Reencrypts: https || tls && p.lists("backend-protocol", "ssl"),
				HTTP: https || !network && p.lists("backend-protocol", "http"), KeepsSource: network,
				ProxyProtocol: p.lists("proxy-protocol", "*") || p.listedIn("proxy-protocol-per-target-group") ||
					!p.has("proxy-protocol-per-target-group") && p.lists("target-group-attributes", "proxy_protocol_v2.enabled=true"),
			}
		}},
	{"DigitalOcean", "", beta + "do-loadbalancer-",
		"protocol certificate-id certificate-name tls-ports http2-ports tls-passthrough enable-proxy-protocol",
		func(p *Port) Listener {
			secure := p.listedIn("tls-ports") || p.listedIn("http2-ports") || !p.has("tls-ports") && p.Port == 443
			tls := secure && (p.has("certificate-id") || p.has("certificate-name")) && !p.lists("tls-passthrough", "true")
			return Listener{
				TerminatesTLS: tls, HTTP: tls || !secure && p.lists("protocol", "http"), ProxyProtocol: p.lists("enable-proxy-protocol", "true"),
			}
		}},
	{"Oracle Cloud", "", beta + "oci-load-balancer-", "ssl-ports tls-secret tls-backendset-secret connection-proxy-protocol-version",
		func(p *Port) Listener {
			tls := p.has("tls-secret") && p.listedIn("ssl-ports")
			return Listener{
				TerminatesTLS: tls, Reencrypts: tls && p.has("tls-backendset-secret"), ProxyProtocol: p.has("connection-proxy-protocol-version"),
			}
		}},
	{"Hetzner", "", "load-balancer.hetzner.cloud/", "protocol uses-proxyprotocol", func(p *Port) Listener {
		return Listener{
			TerminatesTLS: p.lists("protocol", "https"), HTTP: p.lists("protocol", "http", "https"),
			ProxyProtocol: p.lists("uses-proxyprotocol", "true"),
		}
	}},
	{"OpenStack", "", "loadbalancer.openstack.org/", "proxy-protocol", func(p *Port) Listener {
		return Listener{ProxyProtocol: p.lists("proxy-protocol", "true", "v1", "v2")}
	}},
}

var ingressBalancers = []row[Listener]{
	{"AWS", "alb ingress.k8s.aws/alb eks.amazonaws.com/alb", "alb.ingress.kubernetes.io/", "backend-protocol", func(p *Port) Listener {
		return Listener{TerminatesTLS: true, HTTP: true, Reencrypts: p.lists("backend-protocol", "https")}
	}},
	// HTTP is not set, because this load balancer also adds its own address to X-Forwarded-For.
	{"Google Cloud", "gce gce-internal", "cloud.google.com/", "app-protocols service.alpha.kubernetes.io/app-protocols",
		func(p *Port) Listener {
			var byPort map[string]string
			for _, name := range []string{"app-protocols", "service.alpha.kubernetes.io/app-protocols"} {
				_ = json.Unmarshal([]byte(p.get(name)), &byPort) // the default is HTTP
			}
			return Listener{TerminatesTLS: true, Reencrypts: byPort[p.Name] == "HTTPS" || byPort[p.Name] == "HTTP2"}
		}},
}

var controllers = []row[Upstream]{
	{"ingress-nginx", "nginx k8s.io/ingress-nginx", "nginx.ingress.kubernetes.io/", "service-upstream upstream-vhost backend-protocol",
		func(p *Port) Upstream {
			return Upstream{ClusterIP: p.lists("service-upstream", "true"), Host: p.get("upstream-vhost"), Protocol: p.get("backend-protocol")}
		}},
	{"nginx-ingress", "nginx.org/ingress-controller", "nginx.org/", "use-cluster-ip", func(p *Port) Upstream {
		return Upstream{ClusterIP: p.lists("use-cluster-ip", "true")}
	}},
	{"traefik", "traefik traefik.io/ingress-controller", "traefik.ingress.kubernetes.io/service.", "nativelb passhostheader serversscheme",
		func(p *Port) Upstream {
			return Upstream{ClusterIP: p.lists("nativelb", "true"), DropsHost: p.lists("passhostheader", "false"), Protocol: p.get("serversscheme")}
		}},
	{"kong", "kong ingress-controllers.konghq.com/kong", "konghq.com/",
		"ingress.kubernetes.io/service-upstream preserve-host host-header protocol",
		func(p *Port) Upstream {
			u := Upstream{ClusterIP: p.lists("ingress.kubernetes.io/service-upstream", "true"), Protocol: p.get("protocol")}
			if u.DropsHost = p.lists("preserve-host", "false"); u.DropsHost {
				u.Host = p.get("host-header")
			}
			return u
		}},
}
