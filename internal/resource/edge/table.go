package edge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const (
	beta         = "service.beta.kubernetes.io/"
	aws          = beta + "aws-load-balancer-"
	digitalOcean = beta + "do-loadbalancer-"

	alb, albClasses     = "alb.ingress.kubernetes.io/", "alb ingress.k8s.aws/alb eks.amazonaws.com/alb"
	nginx, nginxClasses = "nginx.ingress.kubernetes.io/", "nginx k8s.io/ingress-nginx"
)

// internalAnnotations give a load balancer a private address. They select no row, because they show nothing about its protocols.
var internalAnnotations = []string{
	aws + "internal", beta + "azure-load-balancer-internal", beta + "do-loadbalancer-network", beta + "oci-load-balancer-internal",
	beta + "openstack-internal-load-balancer", "load-balancer.hetzner.cloud/disable-public-network",
	"networking.gke.io/load-balancer-type", "cloud.google.com/load-balancer-type", beta + "scw-loadbalancer-private",
}

// Each row follows the provider's cloud controller manager.
var serviceBalancers = []row[Listener]{
	{"AWS", "service.k8s.aws/nlb eks.amazonaws.com/nlb", aws, "type scheme nlb-target-type ssl-cert ssl-ports backend-protocol " +
		"proxy-protocol proxy-protocol-per-target-group target-group-attributes", awsListener},
	{"DigitalOcean", "", digitalOcean,
		"type protocol certificate-id certificate-name tls-ports http2-ports tls-passthrough enable-proxy-protocol",
		func(p *Port) Listener {
			// The default type forwards packets. Settings that only a proxy supports suggest an older load balancer, which keeps its type.
			needsProxy := p.has("certificate-id") || p.has("certificate-name") || p.lists("enable-proxy-protocol", "true") ||
				p.lists("protocol", "http", "https", "http2")
			if p.lists("type", "regional_network") || !p.has("type") && !needsProxy {
				return Listener{}
			}
			secure := p.listedIn("tls-ports") || p.listedIn("http2-ports") || !p.has("tls-ports") && p.Port == 443
			tls := secure && (p.has("certificate-id") || p.has("certificate-name")) && !p.lists("tls-passthrough", "true")
			return Listener{
				TerminatesTLS: tls, HTTP: tls || !secure && p.lists("protocol", "http"), ProxyProtocol: p.lists("enable-proxy-protocol", "true"),
				Source: FromBalancer,
			}
		}},
	{"Oracle Cloud", "", beta + "oci-load-balancer-",
		"ssl-ports tls-secret tls-backendset-secret backend-protocol connection-proxy-protocol-version",
		func(p *Port) Listener {
			tls := p.has("tls-secret") && p.listedIn("ssl-ports")
			return Listener{
				TerminatesTLS: tls, Reencrypts: tls && p.has("tls-backendset-secret"), HTTP: p.lists("backend-protocol", "http"),
				ProxyProtocol: p.has("connection-proxy-protocol-version"), Source: FromBalancer,
			}
		}},
	{"Hetzner", "", "load-balancer.hetzner.cloud/", "protocol http-certificates uses-proxyprotocol", func(p *Port) Listener {
		return Listener{
			TerminatesTLS: p.lists("protocol", "https"), HTTP: p.lists("protocol", "http", "https"),
			ProxyProtocol: p.lists("uses-proxyprotocol", "true"), Source: FromBalancer,
		}
	}},
	{"OpenStack", "", "loadbalancer.openstack.org/", "proxy-protocol x-forwarded-for default-tls-container-ref", func(p *Port) Listener {
		return Listener{
			TerminatesTLS: p.has("default-tls-container-ref"), HTTP: p.lists("x-forwarded-for", "true"),
			ProxyProtocol: p.lists("proxy-protocol", "true", "v1", "v2"), Source: FromBalancer,
		}
	}},
	{"Scaleway", "", beta + "scw-loadbalancer-", "send-proxy-v2 proxy-protocol-v1 proxy-protocol-v2 protocol-http " +
		"http-backend-tls certificate-ids", func(p *Port) Listener {
		enabled := func(name string) bool { return p.lists(name, "true") || p.listedIn(name) }
		tls := slices.ContainsFunc(strings.Split(p.get("certificate-ids"), ";"), func(entry string) bool {
			ports, _, hasPorts := strings.Cut(entry, ":")
			return entry != "" && (!hasPorts || ports == "*" || slices.Contains(strings.Split(ports, ","), fmt.Sprint(p.Port)))
		})
		return Listener{
			TerminatesTLS: tls, HTTP: enabled("protocol-http"), Reencrypts: enabled("protocol-http") && enabled("http-backend-tls"),
			ProxyProtocol: enabled("proxy-protocol-v1") || enabled("proxy-protocol-v2") || enabled("send-proxy-v2"), Source: FromBalancer,
		}
	}},
	{"Linode", "", beta + "linode-loadbalancer-", "default-protocol default-proxy-protocol proxy-protocol port-", func(p *Port) Listener {
		own := fromJSON[map[string]string](strings.ToLower(p.get(fmt.Sprint("port-", p.Port))))
		protocol := cmp.Or(own["protocol"], strings.ToLower(p.get("default-protocol")))
		return Listener{
			TerminatesTLS: protocol == "https", HTTP: strings.HasPrefix(protocol, "http"), Source: FromBalancer,
			ProxyProtocol: cmp.Or(own["proxy-protocol"], p.get("default-proxy-protocol"), p.get("proxy-protocol"), "none") != "none",
		}
	}},
	{"Vultr", "", beta + "vultr-loadbalancer-", "protocol backend-protocol https-ports ssl auto-ssl ssl-pass-through proxy-protocol",
		func(p *Port) Listener {
			secure := p.listedIn("https-ports")
			tls := secure && !p.lists("ssl-pass-through", "true") || !secure && p.lists("protocol", "https")
			return Listener{
				TerminatesTLS: tls, Reencrypts: tls && !p.lists("backend-protocol", "http"), HTTP: tls || !secure && p.lists("protocol", "http"),
				ProxyProtocol: p.lists("proxy-protocol", "true"), Source: FromBalancer,
			}
		}},
}

// awsListener follows pkg/service in aws-load-balancer-controller for an NLB, and cloud-provider-aws for a classic load balancer.
func awsListener(p *Port) Listener {
	controller := p.Class != "" || p.lists("type", "nlb-ip", "external")
	network := controller || p.lists("type", "nlb") || p.has("scheme") || p.has("nlb-target-type") || p.has("target-group-attributes")
	enabled := func(attribute string, value bool) bool {
		for _, name := range []string{"target-group-attributes", fmt.Sprint("target-group-attributes.", p.Port)} {
			value = p.lists(name, attribute+".enabled=true") || value && !p.lists(name, attribute+".enabled=false")
		}
		return value
	}
	tls := p.has("ssl-cert") && (!p.has("ssl-ports") || p.listedIn("ssl-ports"))
	https := tls && !network && p.lists("backend-protocol", "https")
	l := Listener{
		TerminatesTLS: tls, Reencrypts: https || tls && p.lists("backend-protocol", "ssl"),
		HTTP: https || !network && p.lists("backend-protocol", "http"), Scheme: awsScheme(p, controller && !p.has("internal")),
		ProxyProtocol: p.lists("proxy-protocol", "*") || p.listedIn("proxy-protocol-per-target-group") ||
			!p.has("proxy-protocol-per-target-group") && enabled("proxy_protocol_v2", false),
	}
	if toPods := awsTargetsPods(p); !network || !enabled("preserve_client_ip", !toPods) {
		l.Source = FromBalancer
	} else if toPods {
		l.Source = FromClient
	}
	return l
}

func awsTargetsPods(p *Port) bool {
	return p.lists("type", "nlb-ip") || p.lists("nlb-target-type", "ip") || p.Class == "eks.amazonaws.com/nlb" && !p.has("nlb-target-type")
}

func awsScheme(p *Port, internalByDefault bool) Scheme {
	switch {
	case p.lists("scheme", "internal"):
		return Internal
	case internalByDefault && !p.has("scheme"):
		return InternalByDefault
	}
	return InternetFacing
}

var ingressBalancers = []row[Listener]{
	{"AWS", albClasses, alb,
		"backend-protocol scheme target-type listen-ports certificate-arn", func(p *Port) Listener {
			return Listener{
				TerminatesTLS: true, HTTP: true, Reencrypts: p.lists("backend-protocol", "https"), Source: FromBalancer, Scheme: awsScheme(p, true),
				NeedsNodePort: p.lists("target-type", "instance") || !p.has("target-type") && p.Class != "eks.amazonaws.com/alb",
				OffersHTTPS:   strings.Contains(p.get("listen-ports"), "HTTPS") || !p.has("listen-ports") && p.has("certificate-arn"),
			}
		}},
	// HTTP is not set, because this load balancer also adds its own address to X-Forwarded-For.
	{"Google Cloud", "gce gce-internal", "cloud.google.com/", "neg app-protocols service.alpha.kubernetes.io/app-protocols",
		func(p *Port) Listener {
			byPort := fromJSON[map[string]string](cmp.Or(p.get("service.alpha.kubernetes.io/app-protocols"), p.get("app-protocols")))
			neg := fromJSON[struct{ Ingress bool }](cmp.Or(p.get("neg"), `{"ingress": true}`)) // GKE adds it in most VPC-native clusters
			return Listener{
				TerminatesTLS: true, Reencrypts: byPort[p.Name] == "HTTPS" || byPort[p.Name] == "HTTP2", Source: FromBalancer,
				Scheme: map[string]Scheme{"gce-internal": Internal}[p.Class], NeedsNodePort: !neg.Ingress,
			}
		}},
}

var routers = []row[[]Route]{
	{"AWS", albClasses, alb, "actions. conditions.", albRoutes},
	{"ingress-nginx", nginxClasses, nginx, "canary server-alias from-to-www-redirect permanent-redirect temporal-redirect", nginxRoutes},
}

var controllers = []row[Upstream]{
	{"ingress-nginx", nginxClasses, nginx,
		"service-upstream upstream-vhost backend-protocol rewrite-target", func(p *Port) Upstream {
			p.Service = nil // it reads only the Ingress's annotations
			return Upstream{
				ClusterIP: p.lists("service-upstream", "true"), Host: p.get("upstream-vhost"), Protocol: p.get("backend-protocol"),
				Rewrite: p.get("rewrite-target"), ByTargetPort: !p.lists("service-upstream", "true"),
			}
		}},
	{"nginx-ingress", "nginx.org/ingress-controller", "nginx.org/", "use-cluster-ip", func(p *Port) Upstream {
		return Upstream{ClusterIP: p.lists("use-cluster-ip", "true")}
	}},
	{"traefik", "traefik traefik.io/ingress-controller", "traefik.ingress.kubernetes.io/service.", "nativelb passhostheader serversscheme",
		func(p *Port) Upstream {
			p.Ingress = nil // it reads only the Service's annotations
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
