package load

import (
	"bytes"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// unsetPrefix distinguishes a placeholder from that of a Flux variable, so that removing postBuild changes the host.
const unsetPrefix = "unset_"

// UnsetDomain returns the placeholder for a variable that ends a host, and that nothing in the input substitutes.
func UnsetDomain(variable string) string {
	return strings.TrimSuffix(source.Placeholder(unsetPrefix+variable+"_host"), "-host.invalid") + ".invalid"
}

// assumeHosts returns a document with placeholders for the variables in the hosts of a Gateway or gateway route.
// Such a host cannot reach a cluster as it is, so something outside the input substitutes it. Any value gives the same verdict.
func (out *parsed) assumeHosts(d document) document {
	if !bytes.Contains(d.text, []byte("${")) || bytes.Contains(d.text, []byte("{{")) {
		return d
	}
	var resource struct {
		Kind string
		Spec struct {
			Hosts, Hostnames, Gateways []string
			ParentRefs                 []struct{ Kind string }
			Servers                    []struct{ Hosts []string }
			Listeners                  []struct{ Hostname string }
		}
	}
	if (&source.Document{Text: d.text}).Decode(&resource) != nil {
		return d
	}
	spec := &resource.Spec
	var hosts []string
	switch {
	case resource.Kind == "VirtualService" && len(spec.Gateways) > 0 && !slices.Contains(spec.Gateways, "mesh"):
		hosts = spec.Hosts
	case strings.HasSuffix(resource.Kind, "Route") && len(spec.ParentRefs) > 0 && spec.ParentRefs[0].Kind != "Service":
		hosts = spec.Hostnames
	case resource.Kind == "Gateway":
		for _, server := range spec.Servers {
			hosts = append(hosts, server.Hosts...)
		}
		for _, listener := range spec.Listeners {
			hosts = append(hosts, listener.Hostname)
		}
	}
	for _, host := range hosts {
		assumed := shellVariable.ReplaceAllStringFunc(host, func(variable string) string {
			name := shellVariable.FindStringSubmatch(variable)[1]
			if strings.HasSuffix(host, variable) {
				return UnsetDomain(name)
			}
			return source.Placeholder(unsetPrefix + name + "_name")
		})
		if assumed != host {
			d.text = bytes.ReplaceAll(d.text, []byte(host), []byte(assumed))
			out.gaps = append(out.gaps, result.Gap{Kind: result.Assumed, Text: "Some hosts contain variables that nothing in the input " +
				"substitutes, so mesh-audit uses placeholder values, such as var-unset-domain.invalid. Use --var KEY=VALUE to set them."})
		}
	}
	return d
}
