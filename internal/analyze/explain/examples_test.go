package explain

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var object = meshtest.Object

// shop is a mesh in which web, the gateway and job, which has no sidecar, reach cart.
var shop = meshtest.Namespaces("shop", "edge") + meshtest.MeshConfig("trustDomain: cluster.local") +
	meshtest.Workload{Name: "shop/web", Annotations: "client: default"}.String() +
	meshtest.Workload{Name: "shop/job", Labels: meshtest.NoSidecar}.String() + cart +
	meshtest.GatewayWorkload("edge/ingress") +
	object("Service", "edge/ingress", "selector: {app: ingress}", "ports: [{name: http2, port: 80, targetPort: 8000}]") +
	object("Gateway", "shop/public", "selector: {app: ingress}", "servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]") +
	object("VirtualService", "shop/public", "hosts: [shop.example.com]", "gateways: [public]",
		"http: [{route: [{destination: {host: cart}}]}]")

var (
	cartService = object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80, targetPort: 8080}]")
	cart        = cartService +
		meshtest.Workload{Name: "shop/cart", Labels: "tier: api", Annotations: "server: default", Ports: "{containerPort: 8080}"}.String()
	ambientShop = strings.Replace(shop, "istio-injection: enabled", meshtest.Ambient, 1)
	strict      = object("PeerAuthentication", "shop/strict", "mtls: {mode: STRICT}")
	vm          = object("ServiceEntry", "shop/vm", "hosts: [vm.example.org]", "addresses: [192.0.2.9]", "location: MESH_INTERNAL",
		"resolution: STATIC", "ports: [{name: http, number: 80, protocol: HTTP}]", "workloadSelector: {labels: {app: vm}}") +
		object("WorkloadEntry", "shop/vm", "address: 10.9.9.9", "labels: {app: vm}", "serviceAccount: vm")
)

// edited replaces each odd argument with the next one.
func edited(manifests string, pairs ...string) string {
	return strings.NewReplacer(pairs...).Replace(manifests)
}

func withConfig(manifests, fields string) string {
	return edited(manifests, "trustDomain: cluster.local", fields)
}

func cartRoute(route string) string {
	return object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{"+route+"}]")
}

func tlsTo(host, tls string) string {
	return object("DestinationRule", "shop/tls", "host: "+host, "trafficPolicy: {tls: {"+tls+"}}")
}

func external(port string) string {
	return object("ServiceEntry", "shop/api", "hosts: [api.example.org]", "resolution: DNS", "ports: [{name: api, "+port+"}]")
}

func gatewayAPI(kind, name string, spec ...string) string {
	return edited(object(kind, name, spec...), "networking.istio.io/v1", "gateway.networking.k8s.io/v1")
}

func istiod(env string) string {
	return object("Deployment", "istio-system/istiod", "selector: {matchLabels: {app: istiod}}",
		"template: {metadata: {labels: {app: istiod}}, "+
			"spec: {containers: [{name: discovery, image: 'istio/pilot:1.31.0', args: [discovery], env: ["+env+"]}]}}")
}

// client returns the workload shop/app, which has a readiness probe, with annotations and further fields of its pods.
func client(annotations, fields string) string {
	return object("Deployment", "shop/app", "selector: {matchLabels: {app: app}}", "template: {metadata: {labels: {app: app}, annotations: {"+
		annotations+"}}, spec: {containers: [{name: app, image: app, readinessProbe: {httpGet: {port: 8080}}}], "+fields+"}}")
}

// cluster returns the control plane of a cluster that has a network of the same name.
func cluster(name, trustDomain string) string {
	return meshtest.Namespace("istio-system", "topology.istio.io/network: "+name) + meshtest.Namespaces("shop") +
		istiod("{name: CLUSTER_ID, value: "+name+"}") + meshtest.MeshConfig("trustDomain: "+trustDomain)
}

var (
	east     = cluster("east", "cluster.local") + meshtest.Workload{Name: "shop/web"}.String()
	west     = cluster("west", "cluster.local") + cart
	eastWest = edited(meshtest.GatewayWorkload("istio-system/eastwest"), "version: v1", "sidecar.istio.io/inject: 'true'") +
		meshtest.Labeled(object("Service", "istio-system/eastwest", "type: LoadBalancer", "externalIPs: [192.0.2.2]", "selector: {app: eastwest}",
			"ports: [{name: tls, port: 15443}]"), "topology.istio.io/network: west") +
		object("Gateway", "istio-system/cross", "selector: {app: eastwest}",
			"servers: [{port: {number: 15443, name: tls, protocol: TLS}, tls: {mode: AUTO_PASSTHROUGH}, hosts: ['*.local']}]")
)

// example is a request that ends for a reason.
type example struct {
	mesh    string
	request string // "NAMESPACE/WORKLOAD URL", optionally followed by a header
	blames  string // "KIND NAME" of an object, or a setting, that must be among the causes; "" if the input has nothing to blame
	west    string // the manifests of a second cluster
	// external sends the request to the workload from outside, as diff does for a workload that used to be a gateway.
	external bool
	// compared applies the start-up problems that depend on the environment, as diff does.
	compared bool
}

const (
	webToCart = "shop/web http://cart"
	jobToCart = "shop/job http://cart"
	viaEdge   = "edge/ingress http://shop.example.com"
	webToAPI  = "shop/web http://api.example.org"
	toCart    = "route: [{destination: {host: cart}}]"
)

// examples has an entry for every row of the table.
var examples = map[dataplane.Reason]example{
	"":                   {mesh: shop + cartRoute(toCart), request: webToCart, blames: "VirtualService cart"},
	dataplane.Redirected: {mesh: shop + cartRoute("redirect: {authority: example.org}"), request: webToCart, blames: "VirtualService cart"},
	dataplane.RedirectedToHTTPS: {
		mesh: edited(shop, "hosts: ['*']", "hosts: ['*'], tls: {httpsRedirect: true}"), request: viaEdge, blames: "Gateway public",
	},
	dataplane.Passthrough: {
		mesh: shop + object("Sidecar", "shop/own", "egress: [{hosts: [edge/*]}]"), request: webToCart, blames: "Sidecar own",
	},
	dataplane.NotCaptured: {
		mesh:    edited(shop, "client: default", "traffic.sidecar.istio.io/excludeOutboundPorts: '80'"),
		request: webToCart, blames: "Deployment web",
	},
	dataplane.UndeclaredPort: {mesh: edited(shop, "containerPort: 8080", "containerPort: 90"), request: webToCart, blames: "Service cart"},

	dataplane.NoSuchHost:        {mesh: shop, request: "shop/web http://basket", blames: "Service basket"},
	dataplane.ServiceNotInInput: {mesh: shop, request: "shop/web http://cart.far.svc.cluster.local"},
	dataplane.DNSProxyRequired: {
		mesh: shop + edited(external("number: 80, protocol: HTTP"), "example.org", "mesh"), request: "shop/web http://api.mesh",
		blames: "ServiceEntry api",
	},
	dataplane.NoServicePort: {mesh: shop, request: "shop/job http://cart:81", blames: "Service cart"},
	dataplane.AllocatedAddress: {
		mesh:    withConfig(shop, `defaultConfig: {proxyMetadata: {ISTIO_META_DNS_CAPTURE: "true"}}`) + external("number: 443, protocol: TLS"),
		request: "shop/web tcp://api.example.org:22", blames: "ServiceEntry api",
	},
	dataplane.NoEndpoints: {
		mesh: edited(shop, "selector: {app: cart}", "selector: {app: none}"), request: jobToCart, blames: "Service cart",
	},
	dataplane.NoLocalEndpoints: {
		mesh: strings.NewReplacer("selector: {app: cart}", "selector: {app: cart}, internalTrafficPolicy: Local",
			"AccountName: cart", "AccountName: cart, nodeName: a", "AccountName: job", "AccountName: job, nodeName: b").Replace(shop),
		request: jobToCart, blames: "Service cart",
	},
	dataplane.HeadlessTargetPort: {
		mesh: edited(shop, "selector: {app: cart}", "selector: {app: cart}, clusterIP: None"), request: jobToCart, blames: "Service cart",
	},
	dataplane.NotExposed: {mesh: edited(shop, "http2, port: 80", "http2, port: 81"), request: viaEdge, blames: "Service ingress"},
	dataplane.NoGateway:  {mesh: shop, request: "shop/job http://shop.example.com", external: true, blames: "Deployment job"},
	dataplane.BalancerRequiresTLS: {
		mesh: edited(shop, "name: ingress}\nspec: {selector: {app", "name: ingress, annotations: "+
			"{service.beta.kubernetes.io/aws-load-balancer-ssl-cert: arn}}\nspec: {type: LoadBalancer, selector: {app"),
		request: viaEdge, blames: "Service ingress",
	},
	dataplane.BlockedByNetworkPolicy: {
		mesh: shop + object("NetworkPolicy", "shop/deny", "podSelector: {}"), request: webToCart, blames: "NetworkPolicy deny",
	},
	dataplane.DNSBlocked: {
		mesh: shop + object("NetworkPolicy", "shop/deny", "podSelector: {}", "policyTypes: [Egress]"), request: jobToCart,
		blames: "NetworkPolicy deny",
	},
	dataplane.IstiodBlocked: {
		mesh: shop + istiod("") + object("NetworkPolicy", "shop/deny", "podSelector: {}", "policyTypes: [Egress]"), request: webToCart,
		blames: "NetworkPolicy deny",
	},
	dataplane.NetworkPolicyUnknown: {
		mesh:    shop + object("NetworkPolicy", "edge/office", "podSelector: {}", "ingress: [{from: [{ipBlock: {cidr: 192.0.2.0/24}}]}]"),
		request: viaEdge, blames: "NetworkPolicy office",
	},

	dataplane.NoListener: {
		mesh: edited(shop, "number: 80, name: http", "number: 81, name: http"), request: viaEdge, blames: "Gateway public",
	},
	dataplane.NoFilterChain: {mesh: shop + strict, request: jobToCart, blames: "PeerAuthentication strict"},
	dataplane.NoRoute:       {mesh: shop, request: "edge/ingress http://blog.example.com", blames: "Gateway public"},
	dataplane.NoCluster: {
		mesh: shop + cartRoute("route: [{destination: {host: cart, subset: v1}}]"), request: webToCart, blames: "VirtualService cart",
	},
	dataplane.NoHealthyUpstream: {
		mesh: edited(shop, "selector: {app: cart}", "selector: {app: none}"), request: webToCart, blames: "Service cart",
	},
	dataplane.RegistryOnly: {
		mesh: withConfig(shop, "outboundTrafficPolicy: {mode: REGISTRY_ONLY}"), request: webToAPI, blames: "ConfigMap istio",
	},
	dataplane.CapturedByOtherHost: {
		mesh: shop + external("number: 443, protocol: TCP"), request: "shop/web tls://www.example.org", blames: "ServiceEntry api",
	},
	dataplane.ProtocolMismatch: {mesh: shop, request: "shop/web grpc://cart:80", blames: "Service cart"},
	dataplane.DirectResponse:   {mesh: shop + cartRoute("directResponse: {status: 503}"), request: webToCart, blames: "VirtualService cart"},
	dataplane.FaultInjected: {
		mesh: shop + cartRoute(toCart+", fault: {abort: {httpStatus: 500, percentage: {value: 100}}}"), request: webToCart,
		blames: "VirtualService cart",
	},
	dataplane.RoutingLoop: {
		mesh: edited(shop, "{host: cart}", "{host: ingress.edge.svc.cluster.local}"), request: viaEdge, blames: "VirtualService public",
	},
	dataplane.RedirectLoop: {mesh: shop + cartRoute("redirect: {uri: /}"), request: webToCart, blames: "VirtualService cart"},
	dataplane.ConfigRejected: {
		mesh: shop + object("EnvoyFilter", "shop/late", "configPatches: [{applyTo: HTTP_FILTER, match: {context: SIDECAR_INBOUND}, patch: "+
			"{operation: INSERT_AFTER, value: {name: web, typed_config: "+
			"{'@type': type.googleapis.com/envoy.extensions.filters.http.grpc_web.v3.GrpcWeb}}}}]"),
		request: webToCart, blames: "EnvoyFilter late",
	},
	dataplane.RejectedByProxy: {
		mesh:    edited(shop, "protocol: HTTP}", "protocol: HTTPS}, tls: {mode: MUTUAL, credentialName: cert}"),
		request: "edge/ingress https://shop.example.com:80", blames: "Gateway public",
	},
	dataplane.NotModeled: {
		mesh:    shop + object("AuthorizationPolicy", "edge/office", "rules: [{from: [{source: {ipBlocks: [192.0.2.0/24]}}]}]"),
		request: viaEdge,
	},

	dataplane.DeniedByPolicy: {
		mesh: shop + object("AuthorizationPolicy", "shop/deny"), request: webToCart, blames: "AuthorizationPolicy deny",
	},
	dataplane.InvalidToken: {
		mesh:    shop + object("RequestAuthentication", "shop/jwt", `jwtRules: [{issuer: a, jwks: '{"keys": [{"kty": "oct", "k": "YQ"}]}'}]`),
		request: webToCart + " Authorization:Bearer x", blames: "RequestAuthentication jwt",
	},
	dataplane.CalloutFailed: {
		mesh: shop + object("EnvoyFilter", "shop/process", "configPatches: [{applyTo: HTTP_FILTER, patch: {operation: INSERT_FIRST, value: "+
			"{name: process, typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.ext_proc.v3.ExternalProcessor, "+
			"grpc_service: {envoy_grpc: {cluster_name: 'outbound|81||cart.shop.svc.cluster.local'}}}}}}]"),
		request: webToCart, blames: "Service cart",
	},
	dataplane.AuthorizerFailed: {
		mesh: withConfig(shop, "extensionProviders: [{name: authz, envoyExtAuthzHttp: {service: authz.shop.svc.cluster.local, port: 80}}]") +
			object("Service", "shop/authz", "selector: {app: authz}", "ports: [{name: http, port: 80}]") +
			object("AuthorizationPolicy", "shop/custom", "action: CUSTOM", "provider: {name: authz}", "rules: [{}]"),
		request: webToCart, blames: "Service authz",
	},

	dataplane.WrongServerIdentity: {
		mesh: shop + tlsTo("cart", "mode: ISTIO_MUTUAL, subjectAltNames: [other]"), request: webToCart, blames: "DestinationRule tls",
	},
	dataplane.MTLSWithoutSidecar: {
		mesh:    edited(shop, "tier: api", meshtest.NoSidecar) + tlsTo("cart", "mode: ISTIO_MUTUAL"),
		request: webToCart, blames: "DestinationRule tls",
	},
	dataplane.MTLSToExcludedPort: {
		mesh: edited(shop, "server: default", "traffic.sidecar.istio.io/excludeInboundPorts: '8080'"), request: webToCart,
		blames: "Deployment cart",
	},
	dataplane.MTLSToExternalHost: {
		mesh: shop + external("number: 80, protocol: HTTP") + tlsTo("api.example.org", "mode: ISTIO_MUTUAL"), request: webToAPI,
		blames: "DestinationRule tls",
	},
	dataplane.DoubleTLS: {
		mesh:    shop + external("number: 443, protocol: TLS") + tlsTo("api.example.org", "mode: SIMPLE"),
		request: "shop/web https://api.example.org",
		blames:  "DestinationRule tls",
	},
	dataplane.InvalidTrustRoots: {
		mesh: shop + gatewayAPI("BackendTLSPolicy", "shop/cart", "targetRefs: [{group: '', kind: Service, name: cart}]",
			"validation: {hostname: cart.example.org, caCertificateRefs: [{group: '', kind: Secret, name: ca}]}"),
		request: viaEdge, blames: "BackendTLSPolicy cart",
	},
	dataplane.TLSToPlaintextPort: {
		mesh: shop + external("number: 80, protocol: HTTP") + tlsTo("api.example.org", "mode: SIMPLE"), request: webToAPI,
		blames: "DestinationRule tls",
	},
	dataplane.PlaintextToTLSPort: {
		mesh: shop + external("number: 80, targetPort: 443, protocol: HTTP"), request: webToAPI, blames: "ServiceEntry api",
	},
	dataplane.CertificateNameMismatch: {
		mesh: edited(shop, "{host: cart}", "{host: api.example.org}") + external("number: 443, protocol: HTTP") +
			tlsTo("api.example.org", "mode: SIMPLE"),
		request: viaEdge, blames: "DestinationRule tls",
	},
	dataplane.PrivateCertificate: {
		mesh:    edited(shop, "tier: api", meshtest.NoSidecar) + tlsTo("cart", "mode: SIMPLE, sni: cart.shop.svc.cluster.local"),
		request: webToCart, blames: "DestinationRule tls",
	},
	dataplane.ServerFirstStall: {
		mesh: edited(shop, "name: http, port: 80,", "name: mariadb, port: 3307,"), request: "shop/web tcp://cart:3307", blames: "Service cart",
	},

	dataplane.InvalidRequest: {mesh: shop + cartRoute(toCart+", rewrite: {uri: items}"), request: webToCart, blames: "VirtualService cart"},
	dataplane.RequestTimeout: {
		mesh: edited(shop, "{host: cart}}]", "{host: cart}}], fault: {delay: {fixedDelay: 2s, percentage: {value: 100}}}") +
			object("VirtualService", "shop/edge", "hosts: [ingress.edge.svc.cluster.local]",
				"http: [{timeout: 1s, rewrite: {authority: shop.example.com}, route: [{destination: {host: ingress.edge.svc.cluster.local}}]}]"),
		request: "shop/web http://ingress.edge", blames: "VirtualService edge",
	},
	dataplane.ProxyProtocolMismatch: {
		mesh:    shop + object("DestinationRule", "shop/cart", "host: cart", "trafficPolicy: {proxyProtocol: {version: V1}}"),
		request: webToCart, blames: "DestinationRule cart",
	},
	dataplane.MTLSNotTerminated: {
		mesh: edited(shop, "name: http, port: 80,", "name: tcp, port: 80,") + edited(strict, "STRICT", "DISABLE") +
			tlsTo("cart", "mode: ISTIO_MUTUAL"),
		request: "shop/web tcp://cart:80", blames: "DestinationRule tls",
	},
	dataplane.ReservedPort: {mesh: edited(shop, "8080", "15006"), request: webToCart, blames: "Service cart"},
	dataplane.SNINotResolved: {
		mesh: shop + istiod("") +
			object("ServiceEntry", "shop/api", "hosts: ['*.example.org']", "resolution: DYNAMIC_DNS",
				"ports: [{name: tls, number: 443, protocol: TLS}]") +
			object("VirtualService", "shop/api", "hosts: ['*.example.org']",
				"tls: [{match: [{sniHosts: ['*.example.org']}], route: [{destination: {host: '*.example.org'}}]}]"),
		request: "shop/web https://api.example.org", blames: "VirtualService api",
	},
	dataplane.OriginalDestination: {
		mesh: edited(shop, cartService, edited(cartService, "ports:", "clusterIP: None, ports:")) + external("number: 80, protocol: HTTP") +
			object("VirtualService", "shop/api", "hosts: [api.example.org]", "http: [{"+toCart+"}]"),
		request: webToAPI, blames: "Service cart",
	},
	dataplane.UpgradeOverHTTP2: {
		mesh: edited(shop, "tier: api", meshtest.NoSidecar, "name: http, port: 80,", "name: http2, port: 80,") +
			cartRoute(toCart+", headers: {request: {set: {connection: upgrade, upgrade: websocket}}}"),
		request: webToCart, blames: "Service cart",
	},
	dataplane.MalformedHTTP2: {
		mesh: edited(shop, "tier: api", meshtest.NoSidecar, "name: http, port: 80,", "name: http2, port: 80,") +
			cartRoute(toCart+", headers: {request: {set: {keep-alive: '5'}}}"),
		request: webToCart, blames: "VirtualService cart",
	},
	dataplane.EndpointNotResolved: {
		mesh: shop + edited(external("number: 80, protocol: HTTP"), "resolution: DNS",
			"resolution: DNS, endpoints: [{address: gone.shop.svc}]"),
		request: webToAPI, blames: "ServiceEntry api",
	},

	dataplane.AmbientMode: {
		mesh: edited(ambientShop, "client: default", "ambient.istio.io/redirection: enabled") +
			istiod("{name: PILOT_ENABLE_AMBIENT, value: 'false'}"),
		request: webToCart, blames: "Deployment istiod",
	},
	dataplane.UnknownToZtunnel: {
		mesh: withConfig(ambientShop, "discoverySelectors: [{matchLabels: {istio-injection: enabled}}]"), request: webToCart,
		blames: "discoverySelectors",
	},
	dataplane.WaypointUnavailable: {
		mesh: edited(ambientShop, meshtest.Ambient, meshtest.Ambient+", "+meshtest.UseWaypoint) + meshtest.Waypoint("shop/waypoint") +
			"status: {addresses: [{type: Hostname, value: waypoint.shop.svc.cluster.local}]}\n" +
			object("Service", "shop/waypoint", "selector: {app: none}", "ports: [{name: mesh, port: 15008}]"),
		request: webToCart, blames: snapshot.GatewayKind + " waypoint",
	},
	dataplane.PlaintextToStrictVM: {mesh: ambientShop + vm + strict, request: "shop/web http://vm.example.org", blames: "WorkloadEntry vm"},
	dataplane.PlaintextToGuardedVM: {
		mesh:    ambientShop + vm + object("AuthorizationPolicy", "shop/deny"),
		request: "shop/web http://vm.example.org", blames: "WorkloadEntry vm",
	},

	dataplane.RootCertificateUnknown: {
		mesh: withConfig(shop, "discoverySelectors: [{matchLabels: {kubernetes.io/metadata.name: shop}}]") +
			meshtest.Workload{Name: "edge/tool"}.String(),
		request: "edge/tool http://cart.shop", blames: "Namespace edge",
	},
	dataplane.InjectionRejected: {
		mesh: edited(shop, "server: default", "traffic.sidecar.istio.io/excludeInboundPorts: 1-9"), request: webToCart, blames: "Deployment cart",
	},
	dataplane.ProxyOutOfMemory: {
		mesh: shop + client("sidecar.istio.io/proxyMemoryLimit: 10Mi", ""), request: "shop/app http://cart", blames: "Deployment app",
	},
	dataplane.InitContainerBlocked: {
		mesh: shop + strict + client("sidecar.istio.io/nativeSidecar: 'false'",
			"initContainers: [{name: i, image: i, args: ['http://cart']}]"),
		request: "shop/app http://cart", blames: "spec.template.spec.initContainers[0]",
	},
	dataplane.NoClusterDNS: {mesh: shop + client("", "dnsPolicy: Default"), request: "shop/app http://cart", blames: "Deployment app"},
	dataplane.NodeDNSUnknown: {
		mesh: shop + edited(client("", "hostNetwork: true"), "name: app, image: app",
			"name: istio-proxy, image: auto, args: [proxy, sidecar]"),
		request: "shop/app http://cart", blames: "Deployment app", compared: true,
	},
	dataplane.ProbeFails: {
		mesh:    shop + strict + client("sidecar.istio.io/rewriteAppHTTPProbers: 'false'", ""),
		request: "shop/app http://cart", blames: "spec.template.spec.containers[0].readinessProbe",
	},
	dataplane.ProbeMayBeBlocked: {
		mesh:    ambientShop + client("", "") + object("NetworkPolicy", "shop/closed", "podSelector: {matchLabels: {app: app}}"),
		request: "shop/app http://cart", blames: "NetworkPolicy closed", compared: true,
	},
	dataplane.ZtunnelUntrusted: {
		mesh: ambientShop + istiod("{name: PILOT_ENABLE_AMBIENT, value: 'true'}, {name: CA_TRUSTED_NODE_ACCOUNTS, value: istio-system/ztunnel}") +
			object("Deployment", "kube-system/ztunnel", "selector: {matchLabels: {app: ztunnel}}", "template: {metadata: {labels: {app: ztunnel}}, "+
				"spec: {serviceAccountName: ztunnel, containers: [{name: istio-proxy, image: ztunnel, args: [proxy, ztunnel]}]}}"),
		request: webToCart, blames: "Deployment istiod",
	},

	dataplane.EndpointsNotInInput:   {mesh: east + cartService + eastWest, request: webToCart, blames: "Service cart"},
	dataplane.ServiceInOtherCluster: {mesh: east, west: west, request: webToCart, blames: "Service cart"},
	dataplane.NoNetworkGateway: { // a running pod shows that the input is a whole cluster
		mesh: east + cartService, request: webToCart, blames: "Pod cart",
		west: cluster("west", "cluster.local") + cartService + "---\napiVersion: v1\nkind: Pod\n" +
			"metadata: {namespace: shop, name: cart, labels: {app: cart}}\nspec: {containers: [{name: app, image: app}]}\n" +
			"status: {phase: Running, podIP: 10.9.9.9, conditions: [{type: Ready, status: 'True'}]}\n",
	},
	dataplane.NetworkGatewayUnknown: {
		mesh: east + cartService, west: west,
		request: webToCart, blames: "Deployment cart",
	},
	dataplane.NetworkGatewayDown: {
		mesh: east + cartService, west: west + edited(eastWest, "replicas: 1", "replicas: 0"), request: webToCart, blames: "Service eastwest",
	},
	dataplane.WrongRemoteIdentity: {
		mesh:    ambientCluster("east") + meshtest.Workload{Name: "shop/web"}.String() + meshtest.Labeled(cartService, globalLabel),
		west:    ambientWest + meshtest.Labeled(cartService, globalLabel, meshtest.UseWaypoint) + meshtest.Waypoint("shop/waypoint"),
		request: webToCart, blames: "Service cart",
	},
	dataplane.ZtunnelInOtherNetwork: {
		mesh: edited(ambientCluster("east"), "name: istiod",
			"name: istiod, labels: {istio.io/rev: default}, annotations: {"+snapshot.NetworkAnnotation+": other}") +
			meshtest.Workload{Name: "shop/web"}.String() + meshtest.Labeled(cartService, globalLabel),
		west:    ambientWest + meshtest.Labeled(cartService, globalLabel),
		request: webToCart, blames: "Namespace istio-system",
	},
	dataplane.RemotePodOutsideMesh: {
		mesh:    ambientCluster("east") + meshtest.Workload{Name: "shop/web"}.String() + meshtest.Labeled(cartService, globalLabel),
		west:    edited(ambientWest, meshtest.Ambient, "team: shop") + meshtest.Labeled(cartService, globalLabel),
		request: webToCart, blames: "Deployment cart",
	},
}

const globalLabel = `istio.io/global: "true"`

// ambientCluster is like cluster, for ambient mode across networks.
func ambientCluster(name string) string {
	return meshtest.Namespace("istio-system", "topology.istio.io/network: "+name) + meshtest.Namespace("shop", meshtest.Ambient) +
		istiod("{name: CLUSTER_ID, value: "+name+"}, {name: PILOT_ENABLE_AMBIENT, value: 'true'}, "+
			"{name: AMBIENT_ENABLE_MULTI_NETWORK, value: 'true'}") +
		meshtest.MeshConfig("serviceScopeConfigs: [{scope: GLOBAL, servicesSelector: {matchLabels: {"+globalLabel+"}}}]")
}

var ambientWest = ambientCluster("west") + meshtest.Workload{Name: "shop/cart"}.String() + `
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: eastwest, namespace: istio-system, labels: {topology.istio.io/network: west}}
spec:
  gatewayClassName: istio-east-west
  listeners:
  - {name: mesh, port: 15008, protocol: HBONE, tls: {mode: Terminate, options: {gateway.istio.io/tls-terminate-mode: ISTIO_MUTUAL}}}
status: {addresses: [{type: IPAddress, value: 192.0.2.2}]}
`
