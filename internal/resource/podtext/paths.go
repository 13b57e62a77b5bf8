package podtext

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// pathOf returns the path that follows a URL's authority, or "" for the root. It ends before the first segment with a placeholder.
func pathOf(rest string) string {
	rest, _, _ = strings.Cut(rest, "?")
	rest, _, _ = strings.Cut(rest, "#")
	isUnusual := func(r rune) bool { return endsName(r) && !strings.ContainsRune("/_~:@+=", r) }
	if end := strings.IndexFunc(rest, isUnusual); end >= 0 {
		rest = rest[:strings.LastIndexByte(rest[:end], '/')+1]
	}
	if rest == "/" {
		return ""
	}
	return rest
}

// spelling finds the original case of the parts of a text, which the scanner reads in lower case.
type spelling struct {
	text  string
	lower []byte // built on first use; unlike strings.ToLower, it keeps the offsets of the text
}

// ofPath returns a copy of an address's path, as it is written. Calls must follow the order of the text.
func (s *spelling) ofPath(a Address) string {
	if a.Path == "" {
		return ""
	}
	if s.lower == nil {
		s.lower = []byte(s.text)
		for i, c := range s.lower {
			if 'A' <= c && c <= 'Z' {
				s.lower[i] += 'a' - 'A'
			}
		}
	}
	_, afterHost, _ := bytes.Cut(s.lower, []byte(a.Host))
	_, afterPath, found := bytes.Cut(afterHost, []byte(a.Path))
	if !found {
		return strings.Clone(a.Path)
	}
	end := len(s.text) - len(afterPath)
	s.lower = afterPath
	return strings.Clone(s.text[end-len(a.Path) : end])
}

const (
	monitoringTerm = `/_*(actuator|grpc\.health\.v1\.health|health(z|[-_]?check)|livez|liveness|readyz|readiness)_*`
	// Applications also use these words for their own resources, as in /api/live/streams.
	monitoringWord = `/_*(healthy?|heartbeat|a?live|ready|ping|metrics|prometheus)_*`
)

var (
	monitoringSegment = regexp.MustCompile(`(?i)(` + monitoringTerm + `|` + monitoringWord + `)([/?]|$)`)
	onlyMonitoring    = regexp.MustCompile(`(?i)` + monitoringTerm + `([/?]|$)|` + monitoringWord + `(\?|$)|` +
		`^` + monitoringWord + `/$|/health/\w*$`)
)

// IsMonitoringPath reports whether a path might serve health checks or metrics, instead of an application's clients.
func IsMonitoringPath(path string) bool { return monitoringSegment.MatchString(path) }

// IsOnlyForMonitoring is like IsMonitoringPath, but false for a path that might be a part of an application's API.
func IsOnlyForMonitoring(path string) bool { return onlyMonitoring.MatchString(path) }

var monitoringWords = []string{"health", "probe", "uptime", "monitor", "scrape", "targets", "metric", "prometheus", "otel", "otlp"}

// namesMonitoring reports whether the name of a setting or server shows that an address is for health checks or metrics.
func namesMonitoring(name string) bool {
	return slices.ContainsFunc(monitoringWords, func(word string) bool { return strings.Contains(name, word) })
}

// setsMonitoringPath reports whether the value of a setting is such a path without a host, as in CHECK_PATH=/healthz.
// A container's own paths do not count.
func setsMonitoringPath(text string, own []string) bool {
	if !strings.Contains(text, "/") {
		return false
	}
	for v := range valuesIn("", text) {
		if v.adjacent && strings.HasPrefix(v.word, "/") && IsMonitoringPath(v.word) && !slices.Contains(own, v.word) {
			return true
		}
	}
	return false
}

// monitorsOthers reports whether a container might append a path for health checks or metrics to an address.
func monitorsOthers(c *corev1.Container, annotations, variables map[string]string, command string) bool {
	own := []string{annotations["prometheus.io/path"]}
	for _, probe := range []*corev1.Probe{c.StartupProbe, c.ReadinessProbe, c.LivenessProbe} {
		if probe != nil && probe.HTTPGet != nil {
			own = append(own, probe.HTTPGet.Path)
		}
	}
	for _, value := range variables {
		if setsMonitoringPath(value, own) {
			return true
		}
	}
	for v := range valuesIn("", command) { // it can append the path to a variable
		if IsMonitoringPath(v.word) && !slices.Contains(own, v.word) {
			return true
		}
	}
	return false
}
