package edge

import (
	"cmp"
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"
)

// Route is a host and path of an Ingress, with its backend.
type Route struct {
	Host, Path    string
	Backend, Port string // a Service; empty for a target outside the cluster
	Status        int    // set if the load balancer or controller responds itself
	Conditional   bool   // it also tests something else, such as a header
	Canary        bool   // it only takes a share of the requests of another Ingress
}

// Routes applies an Ingress's annotations to one of its paths.
func Routes(p Port, declared Route) []Route {
	p.route = declared
	if product, routes := lookUp(routers, p, false); product != "" {
		return routes
	}
	return []Route{declared}
}

func nginxRoutes(p *Port) (routes []Route) {
	if p.lists("canary", "true") {
		p.route.Canary = true
		return []Route{p.route}
	}
	r := p.route
	if p.has("temporal-redirect") {
		r.Status = http.StatusFound
	} else if p.has("permanent-redirect") {
		r.Status = http.StatusMovedPermanently
	}
	for r.Host = range strings.FieldsSeq(r.Host + " " + strings.ReplaceAll(p.get("server-alias"), ",", " ")) {
		routes = append(routes, r)
	}
	if p.lists("from-to-www-redirect", "true") {
		routes = append(routes, Route{Host: strings.TrimPrefix("www."+p.route.Host, "www.www."), Status: http.StatusPermanentRedirect})
	}
	return routes
}

// albConditions omits the values of headers and query parameters, which are often shared secrets.
type albConditions []struct {
	Field string                    `json:"field"`
	Hosts struct{ Values []string } `json:"hostHeaderConfig,omitzero"`
	Paths struct{ Values []string } `json:"pathPatternConfig,omitzero"`
}

// Redact returns the part of an annotation's value that a snapshot can keep.
func Redact(annotation, value string) string {
	if !strings.HasPrefix(annotation, alb+"conditions.") {
		return value
	}
	text, _ := json.Marshal(fromJSON[albConditions](value)) // it has only strings
	return string(text)
}

// albRoutes follows pkg/ingress in aws-load-balancer-controller.
func albRoutes(p *Port) (routes []Route) {
	var hosts, paths []string
	for _, c := range fromJSON[albConditions](p.get("conditions." + p.route.Backend)) {
		hosts, paths = append(hosts, c.Hosts.Values...), append(paths, c.Paths.Values...)
		p.route.Conditional = p.route.Conditional || len(c.Hosts.Values)+len(c.Paths.Values) == 0
	}
	if hosts == nil || p.route.Host != "*" {
		hosts = append(hosts, p.route.Host)
	}
	if paths == nil || p.route.Path != "" {
		paths = append(paths, p.route.Path)
	}
	for _, r := range albTargets(p.route, p.get("actions."+p.route.Backend)) {
		for _, r.Host = range hosts {
			for _, r.Path = range paths {
				routes = append(routes, r)
			}
		}
	}
	return routes
}

type albAction struct {
	RedirectConfig      *struct{ Host, Path string }
	FixedResponseConfig struct{ StatusCode intstr.IntOrString }
	ForwardConfig       struct {
		TargetGroups []struct {
			ServiceName string
			ServicePort intstr.IntOrString
			Weight      *int
		}
	}
}

func albTargets(r Route, annotation string) (routes []Route) {
	if r.Port != "use-annotation" {
		return []Route{r}
	}
	action := fromJSON[albAction](annotation)
	for _, group := range action.ForwardConfig.TargetGroups {
		if r.Backend, r.Port = group.ServiceName, group.ServicePort.String(); group.Weight == nil || *group.Weight > 0 {
			routes = append(routes, r)
		}
	}
	r.Backend, r.Status = "", action.FixedResponseConfig.StatusCode.IntValue()
	switch to := action.RedirectConfig; {
	case routes != nil, to != nil && cmp.Or(to.Host, "#{host}")+cmp.Or(to.Path, "/#{path}") == "#{host}/#{path}":
		return routes // after a redirect to HTTPS, the other rules apply
	case to != nil:
		r.Status = http.StatusMovedPermanently
	case annotation == "":
		r.Status = http.StatusServiceUnavailable
	}
	return []Route{r}
}

var (
	hostFields = []string{"host", "hosts", "hostname", "fqdn", "match"}
	// hostInField matches a whole value, or an argument of Traefik's Host matcher.
	hostInField = regexp.MustCompile("(?:^|Host\\([`\"])([\\w*.-]+)(?:$|[`\"])")
)

// Hosts returns the hosts in decoded YAML that configures a route, such as a custom resource or a chart's ingress values.
func Hosts(key string, value any) (hosts []string) {
	switch v := value.(type) {
	case map[string]any:
		for name, field := range v {
			if v["enabled"] != false {
				hosts = append(hosts, Hosts(name, field)...)
			}
		}
	case []any:
		for _, item := range v {
			hosts = append(hosts, Hosts(key, item)...)
		}
	case string:
		if slices.Contains(hostFields, key) {
			for _, match := range hostInField.FindAllStringSubmatch(v, -1) {
				hosts = append(hosts, match[1])
			}
		}
	}
	return hosts
}
