package edge

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	nginxRegex = nginx + "use-regex"
	albRegex   = alb + "use-regex-path-match"
	albOrder   = alb + "group.order"
)

func (p *Port) isOf(classes string) bool { return slices.Contains(strings.Fields(classes), p.Class) }

// IgnoresClassName reports a class that only the kubernetes.io/ingress.class annotation selects (kubernetes/ingress-gce#1308).
func IgnoresClassName(class string) bool { return class == "gce" || class == "gce-internal" }

// regexSyntax matches the paths that make no sense as globs.
var regexSyntax = regexp.MustCompile(`[\^(\[|\\]|^//|/\.[*+]`)

// IsRegex reports whether a load balancer's path is written as a regular expression.
func IsRegex(path string) bool { return regexSyntax.MatchString(path) }

// PathProblem returns why a controller might not match a path as the pattern that it appears to be, or "".
// isLiteral reports the path type Exact or Prefix.
func PathProblem(p Port, path string, isLiteral bool) string {
	isPattern := strings.ContainsAny(path, "(*[$?")
	switch {
	case isPattern && isLiteral:
		return "is a pattern, which controllers reject or match literally unless its pathType is ImplementationSpecific"
	case p.isOf(albClasses) && !isLiteral && path != "" && IsRegex(path) != (p.Ingress[albRegex] == "true"):
		return "does not have the syntax that " + albRegex + " selects"
	case p.isOf(nginxClasses) && isPattern && p.Ingress[nginxRegex] != "true" && p.Ingress[nginx+"rewrite-target"] == "":
		return "is a regular expression, but " + nginxRegex + " is not set"
	case IsRegex(path) && !p.isOf(albClasses) && !p.isOf(nginxClasses):
		return "is a regular expression, which this controller might not support"
	}
	return ""
}

// RuleOrder reports whether a load balancer uses the first matching rule instead of the most specific one.
// The Ingresses of a nonempty group share the load balancer, and are sorted by order.
func RuleOrder(p Port) (group string, order int, usesFirstMatch bool) {
	order, _ = strconv.Atoi(p.Ingress[albOrder]) // the default is 0
	return p.Ingress[alb+"group.name"], order, p.isOf(albClasses)
}

// ListenPorts returns the ports on which an Ingress accepts requests, in the form "HTTPS 443".
func ListenPorts(p Port, hasTLS bool) (ports []string) {
	const plaintext, secure = "HTTP 80", "HTTPS 443"
	switch isALB := p.isOf(albClasses); {
	case isALB && p.has(alb+"listen-ports"):
		for _, listener := range fromJSON[[]map[string]int](p.get(alb + "listen-ports")) {
			for _, protocol := range slices.Sorted(maps.Keys(listener)) {
				ports = append(ports, fmt.Sprint(protocol, " ", listener[protocol]))
			}
		}
		return ports
	case isALB && p.has(alb+"certificate-arn"):
		return []string{secure}
	case hasTLS && !isALB:
		return []string{plaintext, secure}
	}
	return []string{plaintext}
}
