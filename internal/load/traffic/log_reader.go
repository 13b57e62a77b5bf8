package traffic

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// logReader reads the access logs of Envoy and ztunnel.
type logReader struct {
	*Seen
	first, last time.Time
	pods        map[[2]string]timeline.Set // from the first to the last request of each, by namespace and name
	hasOutbound bool
}

func (s *Seen) readLogs(text []byte) error {
	file := s.current()
	file.format = logFormat
	r := logReader{Seen: s, pods: map[[2]string]timeline.Set{}}
	at := result.Source{File: file.File}
	for line := range bytes.Lines(text) {
		at.Line++
		err := r.readLine(strings.TrimSpace(string(line)), at)
		if err != nil {
			return err
		}
	}
	if !r.hasOutbound {
		return errors.New("the log has no outbound requests: collect the access logs of the clients' istio-proxy containers. " +
			"If access logs are off, enable them first")
	}
	for pod, dates := range r.pods {
		file.proxies = append(file.proxies, reporter{namespace: pod[0], workloads: workloadsOf(pod[1]), period: period{dates: dates}})
	}
	if !r.first.IsZero() {
		file.cover(period{dates: timeline.Between(r.first, r.last)})
	}
	return nil
}

// date parses the time of a line, and extends the log's period to it.
func (r *logReader) date(text string) timeline.Set {
	at, ok := parseLogTime(text)
	if !ok {
		return timeline.Set{}
	}
	if r.first.IsZero() || at.Before(r.first) {
		r.first = at
	}
	if at.After(r.last) {
		r.last = at
	}
	return timeline.Between(at, at)
}

func (r *logReader) readLine(line string, at result.Source) error {
	if kubectlError.MatchString(line) {
		r.partial = append(r.partial, result.Warning{Source: at, Text: fmt.Sprintf("kubectl reported: %.200s", line)})
		return nil
	}
	if e := parseZtunnel(line); e != nil {
		r.hasOutbound = r.hasOutbound || e["direction"] == "outbound"
		r.addZtunnel(e, at, r.date(e["time"]))
		return nil
	}
	e := parseLogLine(line)
	pod := e.Kubernetes
	record := Record{Namespace: cmp.Or(pod.Namespace, pod.VectorNamespace), Workloads: workloadsOf(pod.Pod), Source: at, logged: true}
	if !e.isRequest {
		if e.isUnreadable && cmp.Or(pod.Container, proxyContainer) == proxyContainer {
			r.add(record, sighting{origin: origin{byOther: true}})
		}
		return nil
	}
	seen := sighting{origin{protocol: e.protocol()}, period{dates: r.date(e.Start)}}
	if seen.period.dates.IsZero() {
		seen.period.dates = r.date(e.written)
	}
	name := [2]string{record.Namespace, pod.Pod}
	r.pods[name] = spanOf(r.pods[name].Union(seen.period.dates))
	cluster := e.cluster()
	record.Passthrough = e.isPassthrough()
	r.current().hasRoutedRequests = r.current().hasRoutedRequests || !record.Passthrough
	switch {
	case strings.HasPrefix(strings.ToLower(cluster), "inbound"):
		r.addInbound(&e, at)
		return nil
	case strings.HasPrefix(cluster, "outbound|"):
		record.Host = cluster
		record.Passthrough = false // the route allow_any can lead to an egress proxy
	case record.Passthrough:
		record.Host = e.requestedHost()
		seen.response = e.response()
		seen.address, _, _ = net.SplitHostPort(e.Address)
	default:
		record.Host = e.requestedHost()
		record.unrouted = e.Flags == "NR" || e.Flags == "DPE" // no route, or a malformed request
	}
	if pod.Pod == "" && (record.Host != "" || !r.hasOutbound) {
		return fmt.Errorf("line %d has no pod name: collect the logs with kubectl logs --prefix, one entry per line", at.Line)
	}
	r.hasOutbound = true
	record.request = requestOf(e.Method, e.Path)
	r.add(record, seen)
	return nil
}
