package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// How many clients and kinds of requests a summary names.
const (
	namedClients  = 3
	namedRequests = 8
	unlimited     = int(^uint(0) >> 1)
)

// targetText names a destination. If short is set, a Service is NAME.NAMESPACE.
func targetText(t result.AccessTarget, short bool) string {
	host := t.Host
	switch {
	case host == "*" && t.Port == 0:
		return "any other host and port"
	case host == "*":
		return "any other host:" + strconv.Itoa(t.Port)
	case short && t.Service != "":
		host = t.Service + "." + t.Namespace
	}
	if t.Port == 0 {
		return host
	}
	return host + ":" + strconv.Itoa(t.Port)
}

// clientsText describes a group of clients with at most most names.
func clientsText(kind result.ClientKind, g result.ClientGroup, most int) string {
	switch {
	case kind == result.ClientWithoutProxy:
		return "pods without a proxy"
	case kind == result.ClientExternal && slices.Contains(g.Patterns, result.ExternalClients):
		return "outside, via its Service"
	case kind == result.ClientExternal:
		return "outside, via " + listText(g.Clients, most)
	case most == unlimited:
		return strings.Join(g.Clients, ", ")
	case len(g.Except) > 0:
		return "every mesh workload except " + strings.Join(g.Except, ", ")
	case slices.Equal(g.Patterns, []string{"*"}):
		return "every mesh workload (" + withCommas(len(g.Clients)) + ")"
	}
	names := slices.Clone(g.Patterns)
	slices.SortStableFunc(names, func(a, b string) int { return strings.Count(b, "*") - strings.Count(a, "*") })
	if len(names) > 0 && names[0] == "*" {
		names[0] = "every mesh workload"
	}
	if len(names) <= most && len(names) == len(g.Clients) {
		return strings.Join(names, ", ")
	}
	if len(names) > most {
		names = append(names[:most-1:most-1], "...")
	}
	return count(len(g.Clients), "workload", "workloads") + " (" + strings.Join(names, ", ") + ")"
}

// permissionText describes the requests that get through, with at most most paths for each kind of request.
func permissionText(p *result.Permission, most int) string {
	var texts []string
	for i := range p.Allowed {
		if text := allowedText(&p.Allowed[i], most); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	if len(texts) > most {
		texts = append(texts[:most:most], "and "+withCommas(len(texts)-most)+" more")
	}
	switch {
	case p.Access == result.AccessNone:
		return "nothing"
	case p.Access == result.AccessUnknown:
		texts = append(texts, "unknown: depends on "+p.DependsOn)
	case len(texts) == 0:
		texts = []string{"all requests"}
	}
	text := strings.Join(texts, "; ")
	if len(p.Perhaps) > 0 {
		text += ", unless " + strings.Join(mapped(p.Perhaps, filterName), " or ") + " denies them"
	}
	return text
}

// extensionFilter matches the name that istiod gives the Envoy filter of a WasmPlugin or a TrafficExtension.
var extensionFilter = regexp.MustCompile(`^\w+\.istio\.io/(wasmplugin|trafficextension)/([^.]+)\.([^~]+)(~istio-translated-wasmplugin)?$`)

// filterName names the resource that adds a filter, if the filter's name shows it.
func filterName(filter string) string {
	switch m := extensionFilter.FindStringSubmatch(filter); {
	case m == nil:
		return filter
	case m[1] == "wasmplugin" || m[4] != "":
		return "WasmPlugin " + m[2] + "/" + m[3]
	default:
		return "TrafficExtension " + m[2] + "/" + m[3]
	}
}

func allowedText(a *result.AllowedRequests, most int) string {
	targets := a.Paths
	hosts := slices.Clone(a.Hosts)
	for i, host := range hosts {
		if port, isAny := strings.CutPrefix(host, "*:"); isAny || host == "*" {
			if hosts[i] = "any host"; isAny {
				hosts[i] += " on port " + port
			}
		}
	}
	var words []string
	switch {
	case len(hosts) == 1 && len(targets) > 0 && hosts[0] == a.Hosts[0]:
		targets = slices.Concat([]string{hosts[0] + targets[0]}, targets[1:])
	case len(targets) == 0:
		targets = hosts
	case len(hosts) > 0:
		words = []string{"for " + listText(hosts, most)}
	}
	subject := strings.Join(a.Methods, ", ")
	if len(a.NotMethods) > 0 {
		subject = "any method but " + strings.Join(a.NotMethods, ", ")
		if len(targets) > 0 {
			subject += " to"
		}
	}
	text := cmp.Or(strings.TrimSpace(subject+" "+listText(targets, most)), "all requests")
	if len(a.Methods) > 0 && len(targets) == 0 {
		text += " requests"
	}
	if len(a.NotPaths) > 0 {
		words = append(words, "except "+listText(a.NotPaths, most))
	}
	parts := []string{strings.Join(slices.Concat([]string{text}, words), " ")}
	if a.Token {
		parts = append(parts, "with a JWT")
	}
	if len(a.Conditions) > 0 {
		parts = append(parts, listText(a.Conditions, most))
	}
	return strings.Join(parts, ", ")
}

func entryTLSText(e *result.AccessEntry) string {
	if e.TLS == nil {
		return "-"
	}
	text := map[string]string{"DISABLE": "plaintext", "SIMPLE": "TLS", "MUTUAL": "mTLS", "ISTIO_MUTUAL": "mTLS"}[e.TLS.Mode]
	switch {
	case e.TLS.Application:
		return "application TLS"
	case e.GatewayTLS:
		return "TLS, then " + text
	case e.ClientKind == result.ClientExternal && text != "plaintext":
		return "plaintext, then " + text
	}
	return text
}

// wrapCells turns each row into as many lines as its cells need. A width of 0 leaves a column as it is.
func wrapCells(rows [][]string, widths ...int) (lines [][]string) {
	for _, row := range rows {
		first := len(lines)
		for column, cell := range row {
			for i, text := range textui.Wrap("", "  ", Clean(cell), widths[column]) {
				if first+i == len(lines) {
					lines = append(lines, make([]string, len(row)))
				}
				lines[first+i][column] = text
			}
		}
	}
	return lines
}

func columnWidth(rows [][]string, column int) (width int) {
	for _, row := range rows {
		width = max(width, textui.Width(row[column]))
	}
	return width
}

// tableRow returns one line of a Markdown table. The cells must already be escaped.
func tableRow(cells ...string) string { return fmt.Sprintf("| %s |\n", strings.Join(cells, " | ")) }

func tableHead(titles ...string) string {
	return tableRow(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}
