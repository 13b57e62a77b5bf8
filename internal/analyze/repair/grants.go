package repair

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
	jsonfields "github.com/mesh-audit/mesh-audit/internal/results/fields"
)

// A Subject is the client or destination that a grant names. Any of its fields can be empty.
type Subject struct {
	Namespace, Name, Host string
	Port                  int
	Protocol              string // see ProtocolClass
}

// A Grant is the smallest unit of a resource's effect, such as one client of a rule, or one host of a Sidecar.
// Unlike their text, the grants of an edit and of a chart's output can be compared.
type Grant struct {
	Kind string
	Subject
	target   string // the workloads or the resource that it applies to
	limits   string // all other fields that decide its effect
	spelling string // tells apart the grants that mean the same
}

// ProtocolClass returns HTTP, TLS or TCP, which is how a proxy finds the destination of a connection with a protocol.
func ProtocolClass(protocol string) string {
	switch strings.ToUpper(protocol) {
	case "HTTP", "HTTP2", "GRPC", "GRPC-WEB":
		return "HTTP"
	case "HTTPS", "TLS":
		return "TLS"
	}
	return "TCP"
}

// GrantsOf takes resources with the types of encoding/json. Each must have its namespace.
// defaultExportTo is the mesh's defaultServiceExportTo.
func GrantsOf(resources []map[string]any, defaultExportTo []string) (grants []Grant) {
	for _, resource := range resources {
		kind, _ := resource["kind"].(string)
		metadata, spec := fieldsIn(resource, "metadata"), fieldsIn(resource, "spec")
		namespace, _ := metadata["namespace"].(string)
		var own []Grant
		switch kind {
		case "AuthorizationPolicy":
			own = ruleGrants(spec, namespace, fieldsIn(metadata, "annotations")["istio.io/dry-run"])
		case "NetworkPolicy":
			own = connectionGrants(spec, namespace)
		case "Sidecar":
			own = importGrants(spec, namespace)
		case "ServiceEntry":
			own = hostGrants(spec, namespace, defaultExportTo)
		default:
			own = scalarGrants(resource, fmt.Sprint(metadata["name"]))
		}
		for _, g := range own {
			g.Kind, g.target = kind, namespace+" "+g.target
			grants = append(grants, g)
		}
	}
	return grants
}

func fieldsIn(value any, key string) fields {
	parent, _ := value.(fields)
	inner, _ := parent[key].(fields)
	return inner
}

// without returns a mapping as text, apart from some keys and its empty values.
func without(value any, keys ...string) string {
	rest := fields{}
	mapping, _ := value.(fields)
	for key, field := range mapping {
		list, isList := field.([]any)
		if isEmpty := field == nil || isList && len(list) == 0; !isEmpty && !slices.Contains(keys, key) {
			rest[key] = field
		}
	}
	text, _ := json.Marshal(rest) // it was decoded from JSON
	return string(text)
}

// listOrAny returns a list of alternatives. An empty one matches everything, like a single empty item.
func listOrAny(mapping any, key string) []any {
	if list := listAt(mapping, key); len(list) > 0 {
		return list
	}
	return []any{nil}
}

// portOf returns 0 for a named or missing port.
func portOf(value any) int {
	port, _ := strconv.Atoi(fmt.Sprint(value))
	return port
}

func ruleGrants(spec fields, namespace string, dryRun any) (grants []Grant) {
	target := without(spec, "rules", "action", "provider")
	for _, rule := range listAt(spec, "rules") {
		common := fmt.Sprintln(cmp.Or(spec["action"], any("ALLOW")), spec["provider"], dryRun, without(rule, "from", "to"))
		for _, from := range listOrAny(rule, "from") {
			for _, client := range clientGrants(fieldsIn(from, "source"), namespace) {
				for _, to := range listOrAny(rule, "to") {
					operation := fieldsIn(to, "operation")
					for _, port := range listOrAny(operation, "ports") {
						g := client
						g.Port, g.target, g.limits = portOf(port), target, common+g.limits+without(operation, "ports")
						grants = append(grants, g)
					}
				}
			}
		}
	}
	return grants
}

func clientGrants(source fields, namespace string) (grants []Grant) {
	for _, key := range []string{"principals", "serviceAccounts", "namespaces"} {
		for _, item := range listAt(source, key) {
			text := fmt.Sprint(item)
			client := authz.Client{Namespace: text}
			switch key {
			case "principals":
				client = authz.Parse(nil, text)
			case "serviceAccounts":
				client = authz.ParseAccount(nil, text, namespace)
			}
			subject := Subject{Namespace: client.Namespace, Name: client.Account}
			grants = append(grants, Grant{Subject: subject, limits: without(source, key), spelling: text})
		}
		if len(grants) > 0 {
			return grants
		}
	}
	return []Grant{{limits: without(source)}}
}

// selectedValues returns the distinct values of a label selector. One that names an application or a namespace has only that name.
func selectedValues(selector fields) string {
	var values []string
	for path, list := range jsonfields.Scalars(selector) {
		if strings.HasPrefix(path, ".matchLabels") || path == ".matchExpressions.values" {
			values = append(values, list...)
		}
	}
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(values))), " ")
}

func connectionGrants(spec fields, namespace string) []Grant {
	target := without(spec, "ingress", "egress")
	grants := []Grant{{target: target}} // a policy without rules isolates its pods
	for _, direction := range [][2]string{{"ingress", "from"}, {"egress", "to"}} {
		for _, rule := range listAt(spec, direction[0]) {
			for _, peer := range listOrAny(rule, direction[1]) {
				subject := Subject{Namespace: namespace, Name: selectedValues(fieldsIn(peer, "podSelector"))}
				if selector := fieldsIn(peer, "namespaceSelector"); selector != nil {
					subject.Namespace = selectedValues(selector)
				}
				for _, port := range listOrAny(rule, "ports") {
					fields, _ := port.(fields)
					subject.Port = portOf(fields["port"])
					grants = append(grants, Grant{Subject: subject, target: target, limits: direction[0], spelling: without(peer) + without(port)})
				}
			}
		}
	}
	return grants
}

func importGrants(spec fields, namespace string) []Grant {
	target := without(spec, "egress")
	grants := []Grant{{target: target}}
	for _, listener := range listAt(spec, "egress") {
		for _, item := range listAt(listener, "hosts") {
			from, host, _ := strings.Cut(fmt.Sprint(item), "/")
			subject := Subject{Namespace: from, Host: host}
			if labels := strings.Split(host, "."); len(labels) > 2 && labels[2] == "svc" {
				subject.Name = labels[0]
			}
			if from == "." {
				subject.Namespace = namespace
			}
			grants = append(grants, Grant{Subject: subject, target: target, limits: without(listener, "hosts")})
		}
	}
	return grants
}

// hostGrants ignores a host's resolution, unless nothing but its address tells the host's connections apart.
func hostGrants(spec fields, namespace string, defaultExportTo []string) (grants []Grant) {
	exportTo := jsonfields.Scalars(spec["exportTo"])[""]
	if len(exportTo) == 0 {
		exportTo = defaultExportTo
	}
	isPrivate := len(exportTo) > 0 && !slices.ContainsFunc(exportTo, func(to string) bool { return to != "." && to != namespace })
	limits := fmt.Sprintln(isPrivate, without(spec, "hosts", "ports", "exportTo", "location", "resolution"))
	for _, host := range listAt(spec, "hosts") {
		for _, item := range listOrAny(spec, "ports") {
			port, _ := item.(fields)
			subject := Subject{Host: fmt.Sprint(host), Port: portOf(port["number"]), Protocol: ProtocolClass(fmt.Sprint(port["protocol"]))}
			g := Grant{Subject: subject, limits: limits + fmt.Sprint(port["targetPort"]), spelling: without(spec, "hosts", "ports") + without(port)}
			if subject.Protocol == "TCP" {
				g.limits += fmt.Sprint(spec["resolution"])
			}
			grants = append(grants, g)
		}
	}
	return grants
}

// scalarGrants returns one grant for each value of a resource. Only those of exportTo have a subject.
func scalarGrants(resource fields, name string) (grants []Grant) {
	scalars := jsonfields.Scalars(resource)
	for _, path := range slices.Sorted(maps.Keys(scalars)) {
		for _, value := range scalars[path] {
			if !strings.HasSuffix(path, "exportTo") {
				grants = append(grants, Grant{target: name, limits: path + "=" + value})
				continue
			}
			for namespace := range strings.SplitSeq(value, ",") {
				grants = append(grants, Grant{Subject: Subject{Namespace: strings.TrimSpace(namespace)}, target: name, limits: path})
			}
		}
	}
	return grants
}

// Gains returns the grants that only the second list has. isAddition is false if that list also lacks any.
func Gains(before, after []Grant) (gained []Grant, isAddition bool) {
	isKept := map[Grant]bool{}
	for _, g := range before {
		isKept[g] = false
	}
	for _, g := range after {
		if _, isKnown := isKept[g]; !isKnown {
			gained = append(gained, g)
		}
		isKept[g] = true
	}
	return gained, !slices.ContainsFunc(before, func(g Grant) bool { return !isKept[g] })
}

// Covers reports whether a grant has the effect of a wanted one.
// It can be for all ports. Only a comparison of the meshes shows whether the server has others.
func (g Grant) Covers(wanted Grant) bool {
	if g.Port == 0 {
		g.Port = wanted.Port
	}
	if g.Kind == "Sidecar" && g.Namespace == "*" {
		g.Namespace = wanted.Namespace
	}
	return g.Kind == wanted.Kind && g.Subject == wanted.Subject && g.limits == wanted.limits
}

// accompanies reports a grant for the same host or client that opens nothing by itself, although the request does not need it.
func (g Grant) accompanies(wanted Grant) bool {
	switch g.Kind {
	case "Sidecar":
		return g.Host != "" && g.Host == wanted.Host
	case "NetworkPolicy": // Proposal.Verify finds any connection that it opens
		return g.Name != "" && g.Name == wanted.Name && g.Namespace == wanted.Namespace
	}
	return false
}

// AreAllWanted reports whether some gains have no effect beyond the wanted ones, and apply to no more workloads.
func AreAllWanted(gained, wanted []Grant) bool {
	targets := func(grants []Grant, kind string) int {
		distinct := map[string]bool{}
		for _, g := range grants {
			if g.Kind == kind {
				distinct[g.target] = true
			}
		}
		return len(distinct)
	}
	return !slices.ContainsFunc(gained, func(g Grant) bool {
		isWanted := slices.ContainsFunc(wanted, g.Covers) || slices.ContainsFunc(wanted, g.accompanies)
		return !isWanted || targets(gained, g.Kind) > max(1, targets(wanted, g.Kind))
	})
}
