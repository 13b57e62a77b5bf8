package traffic

import (
	"cmp"
	"encoding/json"
	"errors"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// logEntry has the fields of Istio's default access log formats (pilot/pkg/model/telemetry_logging.go).
type logEntry struct {
	Start      string  `json:"start_time"`
	Cluster    *string `json:"upstream_cluster"`
	Authority  string  `json:"authority"`
	Method     string  `json:"method"`
	Path       string  `json:"path"`
	ServerName string  `json:"requested_server_name"`
	Address    string  `json:"downstream_local_address"` // the address that the client connected to
	Route      string  `json:"route_name"`
	Flags      string  `json:"response_flags"`
	// Log collectors add the pod, and might keep the original line as a string.
	Kubernetes struct {
		Namespace       string `json:"namespace_name"`
		VectorNamespace string `json:"pod_namespace"`
		Pod             string `json:"pod_name"`
		Container       string `json:"container_name"`
	}
	Log, Message string

	written             string // the time that kubectl logs --timestamps adds
	status, bytesSent   int    // of the response to the application; 0 if unknown
	hasStatus, hasBytes bool

	isRequest bool // false for the proxy's other output
	// isUnreadable marks a line that looks like a request, but has a custom format without a cluster name.
	isUnreadable bool
}

// protocol is unknown if the log format lacks the method.
func (e *logEntry) protocol() protocol {
	switch e.Method {
	case "":
		return unknownProtocol
	case "-":
		return tcpProtocol
	}
	return httpProtocol
}

// cluster omits the semicolon that %UPSTREAM_CLUSTER% ends with since Istio 1.23.
func (e *logEntry) cluster() string {
	if e.Cluster == nil {
		return ""
	}
	return strings.TrimSuffix(*e.Cluster, ";")
}

// requestedHost is the destination as the client named it.
func (e *logEntry) requestedHost() string {
	for _, name := range []string{e.Authority, e.ServerName, e.Address} {
		if name == "" || name == "-" {
			continue
		}
		if _, port, err := net.SplitHostPort(e.Address); err == nil && !strings.Contains(name, ":") {
			return name + ":" + port
		}
		return name
	}
	return ""
}

func (s *Seen) addInbound(e *logEntry, source result.Source) {
	name := e.Authority
	if fields := strings.Split(e.ServerName, "_."); len(fields) == 4 { // mutual TLS: outbound_.PORT_.SUBSET_.HOST
		name = fields[3]
	}
	host, _, err := parseHost(name)
	if _, seen := s.inbound[host]; seen || err != nil || host == unknown || isIP(host) { // probes and scrapes use the pod IP
		return
	}
	if s.inbound == nil {
		s.inbound = map[string]result.Source{}
	}
	s.inbound[host] = source
}

var (
	// linePrefix matches what kubectl logs --prefix and --timestamps add.
	linePrefix = regexp.MustCompile(`^(?:\[pod/([^/\]]+)/([^\]]*)\] ?)?(?:(\d{4}-\d\d-\d\dT\S+) )?`)
	// kubectlError matches the failures of kubectl logs itself. They have no pod prefix.
	kubectlError = regexp.MustCompile(
		`^(Error from server|error: |Unable to connect to the server|The connection to the server)`)
	textStart  = regexp.MustCompile(`^\[((?:\d{4}[-/]\d\d[-/]\d\d[T ]|\d\d/\w{3}/\d{4}:)[^\]]+)\] "`)
	anyCluster = regexp.MustCompile(`(?:outbound|inbound)\|\d*\|[\w.-]*\|[\w.*-]*|(?:Inbound)?PassthroughCluster|BlackHoleCluster`)
	// diagnosticLine matches the messages of Envoy and the Istio agent, which also mention clusters.
	diagnosticLine = regexp.MustCompile(`^\S+\t(trace|debug|info|warn|warning|error|critical)\t`)
	nullMethod     = regexp.MustCompile(`"method":\s*null`)
	httpMethod     = regexp.MustCompile(`\b(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS|CONNECT)\b`)
	anyEndpoint    = regexp.MustCompile(`://\w|\.svc\b|\w\.[\w-]+:\d+`)
	// otherOutput matches what else mentions endpoints: the YAML that the agent prints at startup, and messages
	// in the formats of Envoy, klog and --log_as_json.
	otherOutput = regexp.MustCompile(`^\s*(- )?[\w.-]+: \S+$|^\[[^\]]+\]\[\d+\]\[|^[IWEF]\d{4} |^\{.*"scope":.*"msg":|^\{"level":.*"msg":`)
)

// timeLayouts are those of Envoy's default, and of common formats for %START_TIME%. Each accepts fractions of a second.
var timeLayouts = []string{
	time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07", "2006-01-02T15:04:05",
	"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05Z0700", "2006-01-02 15:04:05 Z0700", time.DateTime,
	"2006/01/02T15:04:05Z0700", "02/Jan/2006:15:04:05 Z0700",
}

func parseLogTime(text string) (time.Time, bool) {
	for _, layout := range timeLayouts {
		at, err := time.Parse(layout, text)
		if err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

const proxyContainer = "istio-proxy"

// maxEnvelopes allows for --proxy-logs or a log collector around a format that has a message field itself.
const maxEnvelopes = 2

func parseLogLine(line string) (e logEntry) {
	prefix := linePrefix.FindStringSubmatch(line)
	e.Kubernetes.Pod, e.Kubernetes.Container = prefix[1], prefix[2]
	e.written = prefix[3]
	e.parse(line[len(prefix[0]):])
	for range maxEnvelopes {
		inner := cmp.Or(e.Log, e.Message)
		if e.isRequest || inner == "" {
			break
		}
		// The inner line is parsed as if it had no envelope.
		e.Log = ""
		e.Message = ""
		source := e.Kubernetes
		e.parse(strings.TrimSpace(inner))
		if source.Pod != "" && cmp.Or(source.Namespace, source.VectorNamespace) != "" { // a line cannot speak for another pod
			e.Kubernetes = source
		}
	}
	return e
}

func (e *logEntry) parse(text string) {
	if !strings.HasPrefix(text, "{") {
		e.parseText(text)
		return
	}
	var syntax *json.SyntaxError
	if err := json.Unmarshal([]byte(text), e); errors.As(err, &syntax) {
		e.isRequest = true // a truncated entry, whose destination is unknown
		return
	}
	if e.Method == "" && nullMethod.MatchString(text) {
		e.Method = "-"
	}
	e.isRequest = e.Cluster != nil || e.Authority != "" || e.Start != ""
	inner := e.Log + e.Message
	// A format can have a message field beside the cluster.
	isEnvelope := inner != "" && (anyCluster.MatchString(inner) || !anyCluster.MatchString(text))
	if e.Cluster == nil && (e.isRequest || !isEnvelope) {
		e.findCluster(text)
		return
	}
	e.findFields(text)
}

func (e *logEntry) parseText(text string) {
	start := textStart.FindStringSubmatch(text)
	if start == nil {
		if !diagnosticLine.MatchString(text) {
			e.findCluster(text)
		}
		return
	}
	e.isRequest, e.Start = true, start[1]
	// The default format ends with: "AUTHORITY" "UPSTREAM_HOST" CLUSTER UPSTREAM_LOCAL DOWNSTREAM_LOCAL DOWNSTREAM_REMOTE SNI ROUTE.
	// Counting from the end skips the path and the user agent, which can contain anything.
	const defaultQuotes = 14
	parts := strings.Split(text, `"`)
	tail := strings.Fields(parts[len(parts)-1])
	switch {
	case len(parts) > defaultQuotes && len(tail) >= 6 && strings.Contains(tail[2], ":"):
		e.Authority, e.Cluster, e.Address, e.ServerName = parts[len(parts)-4], &tail[0], tail[2], tail[4]
		e.Route = tail[5]
		if response := strings.Fields(parts[2]); len(response) > 1 { // CODE FLAGS DETAILS
			e.status, _ = strconv.Atoi(response[0])
			e.hasStatus = true
			e.Flags = response[1]
		}
		if counts := strings.Fields(parts[4]); len(counts) > 1 { // RECEIVED SENT DURATION
			e.bytesSent, _ = strconv.Atoi(counts[1])
			e.hasBytes = true
		}
		if request := strings.Fields(parts[1]); len(request) == 3 { // "METHOD PATH PROTOCOL"
			e.Method, e.Path = request[0], request[1]
		}
	case len(parts) > defaultQuotes && len(tail) == 1 && strings.HasPrefix(tail[0], "outbound"):
		// The line was cut off, possibly within the hostname.
	default:
		e.findCluster(text)
	}
}

// findCluster reads a custom log format, in which a cluster name identifies a request.
func (e *logEntry) findCluster(text string) {
	switch names := slices.Compact(anyCluster.FindAllString(text, -1)); len(names) {
	case 0:
		e.isUnreadable = !otherOutput.MatchString(text) && (httpMethod.MatchString(text) || anyEndpoint.MatchString(text))
	case 1:
		e.isRequest, e.Cluster = true, &names[0]
	default:
		e.isRequest = true
	}
	e.findFields(text)
}

// Kubernetes truncates the prefix of a generated name to make room for five random characters
// (k8s.io/apiserver/pkg/storage/names).
const maxGeneratedName = 63

// workloadsOf returns the names that a pod's workload might have. Controllers add one suffix
// (StatefulSet, DaemonSet, Job) or two (Deployment, CronJob).
func workloadsOf(pod string) []string {
	names := []string{pod}
	for range 2 {
		last := names[len(names)-1]
		if i := strings.LastIndexByte(last, '-'); i > 0 {
			names = append(names, last[:i])
		}
	}
	if len(pod) == maxGeneratedName {
		names = append(names, pod[:naming.MaxPodPrefix])
	}
	return names
}
