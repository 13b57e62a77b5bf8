package dataplane

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

const releaseLabel = "app.kubernetes.io/instance"

// IngressRule is a host and path of an Ingress that Istio does not serve.
type IngressRule struct {
	edge.Route   // Host can be a wildcard; Path is the literal start of the pattern
	Object       result.Ref
	Field, Class string
	// Pod is the ingress controller or, if the input has none, the gateway behind the Ingress. It can be nil.
	Pod       *Pod
	ToGateway bool // the backend is a gateway, and requests to it are traced

	Ingress       *snapshot.Meta
	ClassName     string // as the Ingress selects it; Class can be its controller
	FrontsGateway bool   // like ToGateway, but also for a controller that is not modeled

	written    string // the whole path
	pathType   networkingv1.PathType
	tls, exact bool
	pattern    *regexp.Regexp
	service    *Service            // nil if it is missing
	port       *corev1.ServicePort // nil if it is missing
	listener   edge.Listener
	upstream   edge.Upstream
}

// IngressRules returns the rules of the cluster's Ingresses.
func (n *Network) IngressRules() []*IngressRule {
	x, snap := n.services(), n.Mesh.Snapshot.In(n.cluster)
	if x.ingressRules != nil || snap.EdgeAnnotationsUnread || len(n.Mesh.Views) == 0 {
		return x.ingressRules
	}
	x.ingressRules = []*IngressRule{}
	controllers, defaultClass := map[[2]string]*Pod{}, ""
	for i := range snap.Routing {
		if o := &snap.Routing[i]; o.Kind == "IngressClass" && o.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" {
			defaultClass = o.Name
		}
	}
	for i := range snap.Routing {
		o := &snap.Routing[i]
		spec, isIngress := o.Spec.(*networkingv1.IngressSpec)
		if !isIngress {
			continue
		}
		class, release := cmp.Or(o.Annotations["kubernetes.io/ingress.class"], ptr.Deref(spec.IngressClassName, defaultClass)), ""
		className := class
		if defined := snapshot.Find(snap.Routing, snapshot.Key{Kind: "IngressClass", Name: class}); defined != nil {
			classSpec, _ := defined.Spec.(*networkingv1.IngressClassSpec)
			class, release = classSpec.Controller, defined.Labels[releaseLabel]
		} else if o.Annotations["kubernetes.io/ingress.class"] == "" && edge.IgnoresClassName(class) {
			class += " (in spec.ingressClassName, which GKE ignores)"
		}
		ingress := edge.Port{Ingress: o.Annotations, Class: class}
		name, _ := edge.Controller(ingress)
		key := [2]string{name, release}
		if _, known := controllers[key]; !known && name != "" {
			controllers[key] = n.findController(name, release)
		}
		add := func(field, host string, path networkingv1.HTTPIngressPath) {
			to := path.Backend.Service
			if to == nil || class == "istio" || class == "istio.io/ingress-controller" {
				return
			}
			declared := edge.Route{Host: host, Path: path.Path, Backend: to.Name, Port: cmp.Or(to.Port.Name, strconv.Itoa(int(to.Port.Number)))}
			for _, route := range edge.Routes(ingress, declared) {
				rule := &IngressRule{
					Route: route, Object: o.Ref(), Field: field, Pod: controllers[key], Class: class, tls: len(spec.TLS) > 0,
					Ingress: &o.Meta, ClassName: className,
				}
				n.setBackend(rule, ingress)
				rule.setPath(route.Path, ptr.Deref(path.PathType, ""))
				if route.Canary {
					x.canaryRules = append(x.canaryRules, rule)
				} else {
					x.ingressRules = append(x.ingressRules, rule)
				}
			}
		}
		for _, rule := range spec.Rules {
			for _, path := range ptr.Deref(rule.HTTP, networkingv1.HTTPIngressRuleValue{}).Paths {
				add("spec.rules", cmp.Or(rule.Host, "*"), path)
			}
		}
		if spec.DefaultBackend != nil {
			add("spec.defaultBackend", "*", networkingv1.HTTPIngressPath{Backend: *spec.DefaultBackend})
		}
	}
	return x.ingressRules
}

// IngressRulesWithCanaries adds the rules of canary Ingresses, which traces do not follow.
func (n *Network) IngressRulesWithCanaries() []*IngressRule {
	traced := n.IngressRules() // also collects the canaries
	return slices.Concat(traced, n.services().canaryRules)
}

func (n *Network) setBackend(rule *IngressRule, port edge.Port) {
	port.ServicePort = &corev1.ServicePort{}
	svc := n.Service(rule.Object.Namespace, rule.Backend)
	if svc == nil || rule.Status != 0 {
		rule.listener = edge.IngressListener(port)
		return
	}
	rule.service, port.Service = svc, svc.Annotations
	controller, upstream := edge.Controller(port)
	if i := slices.IndexFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool {
		return strconv.Itoa(int(p.Port)) == rule.Port || p.Name == rule.Port || upstream.ByTargetPort && p.TargetPort.String() == rule.Port
	}); i >= 0 {
		rule.port, port.ServicePort = &svc.Spec.Ports[i], &svc.Spec.Ports[i]
	}
	rule.listener, rule.upstream = edge.IngressListener(port), upstream
	// The SNI of a controller's TLS connections depends on settings that are not read.
	modeled := rule.IsBalancer() || controller != "" && port.Port%1000 != 443
	pods := n.Backends(svc)
	rule.FrontsGateway = len(pods) > 0 && pods[0].IsGateway()
	if modeled && rule.FrontsGateway {
		rule.Pod, rule.ToGateway = cmp.Or(rule.Pod, pods[0]), true
	}
}

// setPath reads a path as the glob or regular expression that it appears to be. PathProblem reports whether the controller agrees.
func (rule *IngressRule) setPath(path string, kind networkingv1.PathType) {
	rule.written, rule.pathType = path, kind
	isGlob := rule.IsBalancer() && !edge.IsRegex(path)
	if rule.IsBalancer() && !isGlob { // an ALB drops the slash that Kubernetes requires before the expression
		path = "/" + strings.TrimLeft(path, "/^")
	}
	rule.Path, rule.exact = path, kind == networkingv1.PathTypeExact
	if rule.upstream.Rewrite == path { // ingress-nginx ignores it
		rule.upstream.Rewrite = ""
	}
	if i := strings.IndexAny(path, "(*[$?"); i > 0 {
		rule.Path = strings.TrimSuffix(path[:i], ".")
	}
	switch quoted := regexp.QuoteMeta(path); {
	case kind == networkingv1.PathTypePrefix && rule.Path == path, path == "":
		path = strings.TrimSuffix(quoted, "/") + "(?:/|$)"
	case rule.exact, isGlob:
		path = strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(quoted) + "$"
	}
	rule.pattern, _ = regexp.Compile("^" + path) // nil for syntax that only PCRE has
}

// ExamplePaths returns the literal start of the rule's path, and a path for each alternative of its pattern.
func (n *Network) ExamplePaths(rule *IngressRule) []string {
	paths := []string{rule.Path}
	if rule.pattern != nil { // wildcards stay empty, because /api.* is not meant for /apix
		paths = append(paths, n.Analyzer.Examples(strings.ReplaceAll(rule.pattern.String(), ".*", ".{0}"))...)
	}
	return slices.Compact(paths)
}

var groupReference = regexp.MustCompile(`\$(\d)`)

// rewrite returns the path that the backend receives.
func (rule *IngressRule) rewrite(path string) string {
	if rule.upstream.Rewrite == "" || rule.pattern == nil {
		return path
	}
	bare, _, _ := strings.Cut(path, "?")
	template := groupReference.ReplaceAllString(rule.upstream.Rewrite, "$${$1}")
	return string(rule.pattern.ExpandString(nil, template, bare, rule.pattern.FindStringSubmatchIndex(bare))) + path[len(bare):]
}

// ClientPath reverses a rewrite that replaces a prefix.
func (rule *IngressRule) ClientPath(path string) string {
	prefix, _, hasGroup := strings.Cut(rule.upstream.Rewrite, "$")
	if rest, found := strings.CutPrefix(path, prefix); hasGroup && found {
		return strings.TrimSuffix(rule.Path, "/") + "/" + strings.TrimPrefix(rest, "/")
	}
	return path
}

// findController returns a pod of an ingress controller, or nil unless exactly one workload matches.
func (n *Network) findController(name, release string) (found *Pod) {
	for _, pod := range n.firstReplicas() {
		if edge.ProductOf(pod.Labels) != name || release != "" && pod.Labels[releaseLabel] != release ||
			!slices.Contains([]string{"", "controller", "app"}, pod.Labels["app.kubernetes.io/component"]) {
			continue
		}
		if found != nil {
			return nil
		}
		found = pod
	}
	return found
}

// IsBalancer reports whether a known cloud load balancer serves the rule.
func (rule *IngressRule) IsBalancer() bool { return rule.listener.Product != "" }

// Fronts reports whether the rule's load balancer is the only way from outside to the Service of an entry, and returns its Service port.
func (rule *IngressRule) Fronts(e Entry) (int, bool) {
	if !rule.IsBalancer() || rule.port == nil {
		return 0, false
	}
	return int(rule.port.Port), rule.Object.Namespace == e.Namespace && rule.Backend == e.Service && e.Exposure < LoadBalancer
}

// Matches reports whether the rule covers a host and path.
func (rule *IngressRule) Matches(host, path string) bool {
	path, _, _ = strings.Cut(cmp.Or(path, "/"), "?")
	return hostname.Within(host, rule.Host) &&
		(rule.pattern == nil && strings.HasPrefix(path, rule.Path) || rule.pattern != nil && rule.pattern.MatchString(path))
}

// Request returns a request as a client sends it to the rule's load balancer or controller. It is also valid in other revisions.
func (rule *IngressRule) Request(r Request) Request {
	r.Host = cmp.Or(r.Host, strings.Replace(rule.Host, "*", calls.Anything, 1))
	r.Entry = Entry{
		Namespace: rule.Object.Namespace, Service: rule.Backend, IngressClass: rule.Class,
		Public: rule.listener.Scheme == edge.InternetFacing, Conditional: rule.Conditional,
	}
	if rule.service != nil && rule.service.Exposure() == LoadBalancer {
		r.Entry.Exposure = LoadBalancer
	} else if !rule.lacksNodePort() { // otherwise, the controller probably has another default target type
		r.Entry.Exposure = NodePort
	}
	return r.withTLS(rule.tls || rule.listener.OffersHTTPS)
}

func (rule *IngressRule) lacksNodePort() bool {
	return rule.listener.NeedsNodePort && rule.service != nil && !rule.service.Placeholder() && rule.service.Exposure() == ClusterOnly
}

// MatchIngress returns the most specific rule for a request, or nil. It prefers the first hop that the client used before.
func (n *Network) MatchIngress(r *Request) (best *IngressRule) {
	var bestRank []int
	score := map[bool]int{true: 1}
	for _, rule := range n.IngressRules() {
		sameNamespace := rule.Object.Namespace == r.Entry.Namespace
		unrelated := rule.Host == "*" && rule.Pod == nil && !sameNamespace // the catch-all rule of another application's load balancer
		shadowed := best != nil && best.Status != 0 && best.Object == rule.Object && best.Host+best.Path == rule.Host+rule.Path
		forOthers := rule.Status != 0 && (rule.Conditional || rule.Field == "spec.defaultBackend") // a response for other requests
		if unrelated || shadowed || forOthers || !rule.Matches(r.Host, r.Path) {
			continue
		}
		rank := []int{
			score[r.Entry.Conditional || !rule.Conditional],
			score[rule.Class == r.Entry.IngressClass], score[r.Entry.Public == (rule.listener.Scheme == edge.InternetFacing)],
			len(strings.TrimPrefix(rule.Host, "*")), len(rule.Path), score[rule.exact],
			score[sameNamespace && rule.Backend == r.Entry.Service], score[rule.IsBalancer()],
		}
		if slices.Compare(rank, bestRank) > 0 {
			best, bestRank = rule, rank
		}
	}
	return best
}
