// Package proxylogs reads the passthrough and black hole lines of the sidecars' access logs through the API server.
package proxylogs

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Period is how far back logs are read. A repair on the day after a daily check still finds the lines that the check found.
const Period = 48 * time.Hour

// Limits bound the work of a Reader.
type Limits struct {
	Pods            int
	PodBytes, Bytes int64 // PodBytes limits each response
	PodTime, Time   time.Duration
}

// defaultLimits are in the help of suggest. A kubelet serves only a container's current log file, which has 10 MiB by default.
var defaultLimits = Limits{Pods: 200, PodBytes: 16 << 20, Bytes: 512 << 20, PodTime: 20 * time.Second, Time: 2 * time.Minute}

// Problem is the reason why a log cannot show all of a pod's passthrough traffic.
type Problem string

// The problems.
const (
	Forbidden  Problem = "forbidden"  // the user lacks get on pods/log
	TooLarge   Problem = "tooLarge"   // one of the Limits was reached
	Unreadable Problem = "unreadable" // the pod no longer exists, or its node did not respond
	TooShort   Problem = "tooShort"   // the log begins less than a day ago; see Log.Start
	NotLogged  Problem = "notLogged"  // the log has no passthrough traffic of the last day
)

// Log is the part of a pod's log that was read.
type Log struct {
	// Text is in a format that traffic.Seen reads. It is empty if no line matched.
	Text    []byte
	Problem Problem // empty if there is none
	// Start is the time from which all lines were read. It is zero if the lines have no timestamps.
	Start time.Time
}

// Reader reads logs until it reaches its limits. It is not safe for concurrent use.
type Reader struct {
	// Remaining starts with the default limits.
	Remaining Limits

	core      *rest.RESTClient
	forbidden map[string]bool // by namespace
}

// NewReader sends no request.
func NewReader(config *rest.Config) (*Reader, error) {
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		return nil, err
	}
	config = rest.CopyConfig(config)
	config.APIPath = "/api"
	config.GroupVersion = &corev1.SchemeGroupVersion
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	core, err := rest.RESTClientFor(config)
	return &Reader{Remaining: defaultLimits, core: core, forbidden: map[string]bool{}}, err
}

// Read returns the newest lines of a pod's istio-proxy container. It never returns the server's error text, which can quote a log.
func (r *Reader) Read(ctx context.Context, namespace, pod string) Log {
	left := &r.Remaining
	switch {
	case r.forbidden[namespace]:
		return Log{Problem: Forbidden}
	case left.Pods <= 0, left.Bytes <= 0, left.Time <= 0:
		return Log{Problem: TooLarge}
	}
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, min(left.PodTime, left.Time))
	defer cancel()
	defer func() { left.Time -= time.Since(start) }()
	log, lines := r.readTail(ctx, namespace, pod, 0)
	if log.Problem == Forbidden {
		r.forbidden[namespace] = true
		return log
	}
	left.Pods--
	switch {
	case log.Problem == TooLarge:
		return r.readNewest(ctx, namespace, pod, log, lines)
	case start.Sub(log.Start) < timeline.Day: // either the file was rotated, or the proxy had nothing to log
		if begins := r.beginning(ctx, namespace, pod); !begins.IsZero() {
			log.Start = begins
		}
	}
	return log
}

// readNewest repeats a read that the byte limit cut off after some lines. That limit keeps the oldest lines, which can still name a host.
func (r *Reader) readNewest(ctx context.Context, namespace, pod string, log Log, lines int) Log {
	const attempts = 2
	for range attempts {
		tail := lines * 3 / 4 // the newer lines can be longer
		if log.Problem != TooLarge || tail == 0 || r.Remaining.Bytes <= 0 {
			break
		}
		older := log.Text
		log, lines = r.readTail(ctx, namespace, pod, tail)
		log.Text = append(older, log.Text...)
	}
	return log
}

func (r *Reader) request(namespace, pod string, limit int64) *rest.Request {
	return r.core.Get().Namespace(namespace).Resource("pods").Name(pod).SubResource("log").
		Param("container", snapshot.ProxyContainerName).Param("timestamps", "true").Param("limitBytes", strconv.FormatInt(limit, 10))
}

// readTail reads the last lines of the Period, or all of them for 0. It also returns the number of lines that it received.
func (r *Reader) readTail(ctx context.Context, namespace, pod string, tail int) (Log, int) {
	limit := min(r.Remaining.PodBytes, r.Remaining.Bytes) + 1 // the extra byte shows that the log is longer
	request := r.request(namespace, pod, limit).Param("sinceSeconds", strconv.Itoa(int(Period.Seconds())))
	if tail > 0 {
		request = request.Param("tailLines", strconv.Itoa(tail))
	}
	stream, err := request.Stream(ctx)
	if apierrors.IsForbidden(err) {
		return Log{Problem: Forbidden}, 0
	}
	if err != nil {
		return Log{Problem: Unreadable}, 0
	}
	defer stream.Close() //nolint:errcheck // only read
	limited := &io.LimitedReader{R: stream, N: limit}
	log, lines := filter(limited, namespace, pod, time.Now().Add(-timeline.Day))
	r.Remaining.Bytes -= limit - limited.N
	if limited.N == 0 {
		log.Problem = TooLarge
	}
	return log, lines
}

// beginning returns the time of the first line of the current log file, or the zero time.
func (r *Reader) beginning(ctx context.Context, namespace, pod string) time.Time {
	const limit = 64 // a timestamp has up to 35 bytes
	stream, err := r.request(namespace, pod, limit).Stream(ctx)
	if err != nil {
		return time.Time{}
	}
	defer stream.Close()                                 //nolint:errcheck // only read
	text, _ := io.ReadAll(io.LimitReader(stream, limit)) // a partial timestamp is not parsed
	written, _ := cutTimestamp(string(text))
	return written
}

// cutTimestamp returns the zero time and the whole line if the kubelet's timestamp is missing.
func cutTimestamp(line string) (written time.Time, rest string) {
	stamp, rest, _ := strings.Cut(line, " ")
	written, err := time.Parse(time.RFC3339Nano, stamp)
	if err != nil {
		return time.Time{}, line
	}
	return written, rest
}

// passthrough matches the clusters and routes for traffic without a service. It does not match InboundPassthroughCluster.
var passthrough = regexp.MustCompile(`[\s"'=|,:](PassthroughCluster|BlackHoleCluster|AllowAnyDynamicDNSCluster|block_all|allow_any)\b`)

// filter drops the routed requests, so that a few hours of a full log never count as evidence that a host is unused.
// It writes each line as a log collector does, because the prefix of kubectl logs lacks the namespace.
func filter(stream io.Reader, namespace, pod string, recent time.Time) (log Log, count int) {
	log.Problem = NotLogged
	for lines := bufio.NewReader(stream); ; count++ {
		line, err := lines.ReadString('\n')
		if errors.Is(err, io.EOF) { // the limit might have cut the last line
			return log, count
		}
		if err != nil {
			return Log{Text: log.Text, Problem: Unreadable}, count
		}
		if log.Start.IsZero() {
			log.Start, _ = cutTimestamp(line)
		}
		if !passthrough.MatchString(line) {
			continue
		}
		written, line := cutTimestamp(line)
		if written.IsZero() || written.After(recent) {
			log.Problem = ""
		}
		entry, _ := json.Marshal(map[string]any{ // strings always have an encoding
			"kubernetes": map[string]string{"namespace_name": namespace}, "log": withoutSource(line),
		})
		log.Text = fmt.Appendf(log.Text, "[pod/%s/%s] ", pod, snapshot.ProxyContainerName)
		if !written.IsZero() { // a custom format can lack the time
			log.Text = fmt.Appendf(log.Text, "%s ", written.UTC().Format(time.RFC3339))
		}
		log.Text = fmt.Appendf(log.Text, "%s\n", entry)
	}
}

// withoutSource removes the field by which ztunnel names a line's pod, so that a line cannot speak for another pod.
func withoutSource(line string) string {
	return strings.ReplaceAll(strings.TrimSpace(line), "src.addr", "-")
}
