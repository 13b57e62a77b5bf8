// Package edge describes how load balancers and ingress controllers change a request before the mesh receives it.
// Each product is one row in table.go. Snapshots keep the annotations that the rows read.
package edge

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Listener is what a load balancer does on one Service port.
type Listener struct {
	Product       string
	TerminatesTLS bool
	Reencrypts    bool // it opens a new TLS connection, without SNI or a client certificate
	HTTP          bool // it adds X-Forwarded-For and X-Forwarded-Proto
	ProxyProtocol bool
	Source        Source
	Scheme        Scheme
	NeedsNodePort bool // the targets of an Ingress are nodes
	OffersHTTPS   bool // even if the Ingress has no tls field
}

// Source is whose address a pod sees as the source of a connection.
type Source string

// The sources. A row sets none if the load balancer sends the client's packets to a node port.
const (
	FromClient   Source = "the client's address"
	FromNode     Source = "a node's address"
	FromBalancer Source = "the load balancer's address"
)

// Scheme is where the clients of a load balancer can be.
type Scheme int

// The schemes, from the most to the least public.
const (
	InternetFacing    Scheme = iota
	InternalByDefault        // unless the controller's settings or an existing load balancer have another scheme
	Internal
)

// Upstream is how an ingress controller sends requests to a backend.
// By default, it connects to pod addresses in plaintext, and keeps the client's Host header.
type Upstream struct {
	ClusterIP    bool
	Host         string
	DropsHost    bool // the Host header is the address that it connects to
	Protocol     string
	Rewrite      string // replaces the path; $1 is the first group of the rule's pattern
	ByTargetPort bool   // a backend can also name a Service's targetPort
}

// Port is a Service port with the annotations that apply to it.
type Port struct {
	*corev1.ServicePort
	// Service and Ingress are annotations. Those of the Service take precedence.
	Service, Ingress map[string]string
	// Class is the Service's loadBalancerClass or, for the backend of an Ingress, the controller or name of the Ingress's class.
	Class string
	Local bool // the Service's externalTrafficPolicy

	prefix string
	route  Route
}

// key expands a name of a row. A name with a slash is complete.
func key(prefix, name string) string {
	if strings.Contains(name, "/") {
		return name
	}
	return prefix + name
}

func (p *Port) get(name string) string {
	if value, set := p.Service[key(p.prefix, name)]; set {
		return value
	}
	return p.Ingress[key(p.prefix, name)]
}

func (p *Port) has(name string) bool { return p.get(name) != "" }

// lists reports whether a comma-separated annotation contains one of the values.
func (p *Port) lists(name string, values ...string) bool {
	return slices.ContainsFunc(strings.Split(p.get(name), ","), func(item string) bool {
		return item != "" && slices.Contains(values, strings.ToLower(strings.TrimSpace(item)))
	})
}

func (p *Port) listedIn(name string) bool {
	return p.lists(name, "*", p.Name, strconv.Itoa(int(p.Port)))
}

// fromJSON leaves the fields of a missing or invalid annotation at their defaults.
func fromJSON[T any](annotation string) (value T) {
	_ = json.Unmarshal([]byte(annotation), &value)
	return value
}

// row describes one product. Its lists are separated by spaces.
type row[T any] struct {
	product     string
	classes     string
	prefix      string
	annotations string // all that read uses
	read        func(*Port) T
}

// lookUp applies the first row that has the port's class or, if byAnnotation is set, one of its annotations.
func lookUp[T any](rows []row[T], p Port, byAnnotation bool) (product string, value T) {
	isSet := func(name string) bool { return p.has(name) || p.has(name+strconv.Itoa(int(p.Port))) }
	for _, r := range rows {
		p.prefix = r.prefix
		if slices.Contains(strings.Fields(r.classes), p.Class) || byAnnotation && slices.ContainsFunc(strings.Fields(r.annotations), isSet) {
			return r.product, r.read(&p)
		}
	}
	return "", value
}

// ServiceListener returns the listener for a Service of type LoadBalancer. Its Product is empty if the provider is unknown.
func ServiceListener(p Port) Listener {
	l := named(lookUp(serviceBalancers, p, true))
	if p.Local {
		l.Source = cmp.Or(l.Source, FromClient)
	}
	l.Source = cmp.Or(l.Source, FromNode) // kube-proxy masquerades the connection
	if slices.ContainsFunc(internalAnnotations, func(name string) bool { return p.lists(name, "true", "internal", "0.0.0.0/0") }) &&
		!p.has(aws+"scheme") {
		l.Scheme = Internal
	}
	return l
}

// IngressListener is like ServiceListener, for a cloud load balancer that an Ingress creates.
func IngressListener(p Port) Listener { return named(lookUp(ingressBalancers, p, false)) }

func named(product string, l Listener) Listener {
	l.Product = product
	return l
}

// Controller returns the app.kubernetes.io/name label of the pods that serve an Ingress, or "" if the controller is unknown.
func Controller(p Port) (string, Upstream) { return lookUp(controllers, p, false) }

// ProductOf returns the name by which a pod's labels identify it as a Controller.
func ProductOf(labels map[string]string) string {
	return cmp.Or(labels["app.kubernetes.io/name"], labels["app"])
}

var listenerSetting = regexp.MustCompile(`proxy-?protocol|(load-?balancer|/\w?lb\.).*` +
	`(send-proxy|ppv2|enable-features|(protocol(-port)?|(ssl|tls|https)(-ports)?|cert(ificate)?(-id)?s?|internal|(address|ip)-type)$)`)

// Reads reports whether a snapshot keeps an annotation's value. With more annotations, stored snapshots and reports would differ
// from their manifests. Digests covers the others.
func Reads(annotation string) bool {
	return hasRow(annotation) || healthCheckPort.MatchString(annotation) ||
		listenerSetting.MatchString(annotation) && !strings.Contains(annotation, "health")
}

// hasRow also accepts an annotation that ends with a port number or the name of a backend.
func hasRow(annotation string) bool {
	return slices.ContainsFunc(allKeys, func(key string) bool {
		suffix, found := strings.CutPrefix(annotation, key)
		return found && (strings.HasSuffix(key, ".") || strings.Trim(suffix, ".0123456789") == "")
	})
}

var allKeys = slices.Concat(keysOf(serviceBalancers), keysOf(ingressBalancers), keysOf(controllers), keysOf(routers), internalAnnotations)

func keysOf[T any](rows []row[T]) (keys []string) {
	for _, r := range rows {
		for name := range strings.FieldsSeq(r.annotations) {
			keys = append(keys, key(r.prefix, name))
		}
	}
	return keys
}
