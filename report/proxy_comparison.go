package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// These limits keep a comparison on one screen.
const (
	comparedCauses = 3
	comparedHosts  = 3
	comparedFields = 8
)

// ProxyComparison writes the differences between two proxies.
func ProxyComparison(out io.Writer, c *result.ProxyComparison, o ScopeOptions) error {
	w := textui.New(out, o.Width, o.Color)
	if c.Host == "" {
		printComparedProxies(w, c, o.All)
		for i := range c.Proxies {
			printExclusiveHosts(w, &c.Proxies[i], o.All)
		}
		printDifferences(w, c, o.All)
	} else {
		printComparedHost(w, c, o.All)
	}
	printGaps(w, c.Gaps, o.All)
	return w.Err()
}

func printComparedProxies(w *textui.Printer, c *result.ProxyComparison, all bool) {
	a, b := &c.Proxies[0], &c.Proxies[1]
	var rows [][]string
	add := func(label string, cell func(*result.ComparedProxy) string) {
		rows = append(rows, []string{label, cell(a), cell(b)})
	}
	add("PROXY", func(p *result.ComparedProxy) string { return p.Label })
	add("Size", func(p *result.ComparedProxy) string {
		return bytesText(p.Bytes.Total) + ", " + count(p.Hosts, "host", "hosts")
	})
	add("Scope", func(p *result.ComparedProxy) string { return scopeLabel(p.Kind, &result.Scope{Text: p.Scope}) })
	add("Version", func(p *result.ComparedProxy) string { return p.Version + ", revision " + p.Revision })
	if a.OutboundPolicy != b.OutboundPolicy && a.Kind == b.Kind {
		add("Outbound", func(p *result.ComparedProxy) string { return p.OutboundPolicy })
	}
	if a.Inbound != nil || b.Inbound != nil {
		add("Inbound", func(p *result.ComparedProxy) string { return inboundText(p.Inbound) })
	}
	w.Table(rows)
	for _, p := range c.Proxies {
		if all && p.Inbound != nil && len(p.Inbound.Policies) > 0 {
			w.Text("Inbound policies of " + p.Label + ": " + strings.Join(mapped(p.Inbound.Policies, refText), ", "))
		}
	}
}

func inboundText(in *result.InboundSummary) string {
	if in == nil {
		return "-"
	}
	ports := count(len(in.Ports), "port", "ports")
	if len(in.Ports) == 1 {
		ports = "port " + strconv.Itoa(in.Ports[0])
	}
	text := bytesText(in.Bytes) + ", " + ports
	if len(in.Policies) > 0 {
		text += ", " + count(len(in.Policies), "policy", "policies")
	}
	return text
}

func withoutClusterDomain(host string) string { return strings.TrimSuffix(host, ".svc.cluster.local") }

func printExclusiveHosts(w *textui.Printer, p *result.ComparedProxy, all bool) {
	hosts, bytes := 0, int64(0)
	for _, group := range p.Only {
		hosts += len(group.Hosts)
		bytes += group.Bytes
	}
	if hosts == 0 {
		return
	}
	w = w.Section(fmt.Sprintf("Only %s receives %s (%s)", p.Label, count(hosts, "host", "hosts"), bytesText(bytes)))
	sized := func(h result.ExclusiveHost) string {
		return withoutClusterDomain(h.Host) + " (" + bytesText(h.Bytes) + ")"
	}
	printFirst(w, p.Only, all, comparedCauses, func(group result.ExclusiveHosts) {
		if !all && len(group.Hosts) > 1 {
			w.Item(textui.Plain, "-", listText(mapped(group.Hosts, sized), comparedHosts))
			w.Indent().Text("why: " + hostCauseText(group.Because))
			return
		}
		for _, alike := range groupBy(group.Hosts, exclusionText) {
			w.Item(textui.Plain, "-", strings.Join(mapped(alike, sized), ", "))
			w.Indent().Text("why: " + exclusionText(alike[0]))
		}
	})
}

func exclusionText(h result.ExclusiveHost) string {
	return hostReason(&result.HostGroup{Because: h.Because, Also: h.Also}, false)
}

func printDifferences(w *textui.Printer, c *result.ProxyComparison, all bool) {
	heading := "Both receive " + count(c.CommonHosts, "host", "hosts")
	switch {
	case c.CommonHosts == 0:
		heading = "The proxies have no host in common"
	case c.DifferingHosts > 0:
		heading += ", " + withCommas(c.DifferingHosts) + " with different configuration"
	case len(c.Differences) > 0:
		heading += ", and only shared resources differ"
	default:
		heading += ", with the same configuration"
	}
	if len(c.Differences) == 0 {
		w.Blank()
		w.Text(heading + ".")
		return
	}
	section := w.Section(heading)
	printFirst(section, c.Differences, all, comparedCauses, func(d result.Difference) {
		names := slices.Concat(mapped(d.Hosts, withoutClusterDomain), mapped(d.Shared, sharedResourceText))
		section.Item(textui.Plain, "-", listText(names, limit(all, comparedHosts)))
		section.Indent().Text("why: " + differenceText(d))
	})
	if c.DifferingHosts > 0 {
		w.Blank()
		w.Text("To list the fields that differ for a host, add --host HOST.")
	}
}

var envoyTypeNames = map[string]string{
	"lds": "listener", "rds": "route configuration", "cds": "cluster", "eds": "endpoints of", "ecds": "extension",
}

func envoyNameText(name result.EnvoyName) string { return envoyTypeNames[name.Type] + " " + name.Name }

func sharedResourceText(name result.EnvoyName) string { return "shared " + envoyNameText(name) }

func differenceText(d result.Difference) string {
	return strings.TrimSpace(refText(d.Because.Object) + " " + d.Because.Text)
}

func printComparedHost(w *textui.Printer, c *result.ProxyComparison, all bool) {
	a, b := &c.Proxies[0], &c.Proxies[1]
	switch {
	case len(a.Only) > 0:
		w.Text(fmt.Sprintf("%s receives %s, but %s does not.", a.Label, c.Host, b.Label))
		w.Text("Cause: " + exclusionText(a.Only[0].Hosts[0]))
	case len(b.Only) > 0:
		w.Text(fmt.Sprintf("%s receives %s, but %s does not.", b.Label, c.Host, a.Label))
		w.Text("Cause: " + exclusionText(b.Only[0].Hosts[0]))
	case c.CommonHosts == 0:
		w.Text(fmt.Sprintf("Neither %s nor %s receives %s. To see why, run scope with only --host.", a.Label, b.Label, c.Host))
	case c.DifferingHosts == 0:
		w.Text(fmt.Sprintf("%s and %s receive the same configuration for %s.", a.Label, b.Label, c.Host))
	default:
		w.Text(fmt.Sprintf("%s and %s receive different configuration for %s.", a.Label, b.Label, c.Host))
	}
	for _, d := range c.Differences {
		w.Text("Cause: " + differenceText(d))
	}
	for _, p := range c.Proxies {
		own := slices.DeleteFunc(slices.Clone(c.Resources), func(r result.ResourceDifference) bool { return r.Only != p.Label })
		if len(own) > 0 {
			section := w.Section("Only in " + p.Label)
			printFirst(section, mapped(own, resourceDifferenceName), all, comparedFields, section.Text)
		}
	}
	for _, r := range c.Resources {
		if r.Only != "" {
			continue
		}
		section := w.Section(upperFirst(resourceDifferenceName(r)))
		printFirst(section, r.Fields, all, comparedFields, func(f result.FieldChange) {
			section.Text(f.Path)
			section.Indent().Notes(textui.Note{Label: a.Label, Text: cmp.Or(f.Before, "not set")},
				textui.Note{Label: b.Label, Text: cmp.Or(f.After, "not set")})
		})
	}
}

func resourceDifferenceName(r result.ResourceDifference) string {
	switch {
	case r.Part == "":
		return envoyNameText(r.EnvoyName)
	case r.Type == "rds":
		return "virtual host " + r.Part + " in " + envoyNameText(r.EnvoyName)
	}
	return "filter chain " + r.Part + " in " + envoyNameText(r.EnvoyName)
}
