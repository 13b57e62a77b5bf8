// Package proxylogs reads the passthrough and black hole lines of the sidecars' access logs through the API server.
package proxylogs

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// Period is how far back logs are read. A repair on the day after a daily check still finds the lines that the check found.
const Period = 48 * time.Hour

// Limits bound the work of a Reader.
type Limits struct {
	Pods            int
	PodBytes, Bytes int64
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
	NotLogged  Problem = "notLogged"  // the log has no passthrough traffic of the last day
)

// Log is the part of a pod's log that was read.
type Log struct {
	// Text is in a format that traffic.Seen reads. It is empty if no line matched.
	Text    []byte
	Problem Problem // empty if there is none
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

// Read returns the lines of a pod's istio-proxy container. It never returns the server's error text, which can quote a log.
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
	limit := min(left.PodBytes, left.Bytes) + 1 // the extra byte shows that the log is longer
	stream, err := r.core.Get().Namespace(namespace).Resource("pods").Name(pod).SubResource("log").
		Param("container", snapshot.ProxyContainerName).Param("timestamps", "true").
		Param("sinceSeconds", strconv.Itoa(int(Period.Seconds()))).Param("limitBytes", strconv.FormatInt(limit, 10)).Stream(ctx)
	if apierrors.IsForbidden(err) {
		r.forbidden[namespace] = true
		return Log{Problem: Forbidden}
	}
	left.Pods--
	if err != nil {
		return Log{Problem: Unreadable}
	}
	defer stream.Close() //nolint:errcheck // only read
	limited := &io.LimitedReader{R: stream, N: limit}
	log := filter(limited, namespace, pod, start.Add(-24*time.Hour))
	left.Bytes -= limit - limited.N
	if limited.N == 0 {
		log.Problem = TooLarge
	}
	return log
}

// passthrough matches the clusters and routes for traffic without a service. It does not match InboundPassthroughCluster.
var passthrough = regexp.MustCompile(`[\s"'=|,:](PassthroughCluster|BlackHoleCluster|AllowAnyDynamicDNSCluster|block_all|allow_any)\b`)

// filter drops the routed requests, so that a few hours of a full log never count as evidence that a host is unused.
// It writes each line as a log collector does, because the prefix of kubectl logs lacks the namespace.
func filter(stream io.Reader, namespace, pod string, recent time.Time) Log {
	log := Log{Problem: NotLogged}
	lines := bufio.NewReader(stream)
	for {
		line, err := lines.ReadString('\n')
		if errors.Is(err, io.EOF) { // the limit might have cut the last line
			return log
		}
		if err != nil {
			return Log{Text: log.Text, Problem: Unreadable}
		}
		if !passthrough.MatchString(line) {
			continue
		}
		stamp, rest, _ := strings.Cut(line, " ")
		written, err := time.Parse(time.RFC3339Nano, stamp)
		if err == nil {
			line = rest
		}
		line = withoutSource(line)
		if err != nil || written.After(recent) {
			log.Problem = ""
		}
		entry, _ := json.Marshal(map[string]any{ // strings always have an encoding
			"kubernetes": map[string]string{"namespace_name": namespace}, "log": line,
		})
		log.Text = fmt.Appendf(log.Text, "[pod/%s/%s] %s\n", pod, snapshot.ProxyContainerName, entry)
	}
}

// withoutSource removes the fields by which log collectors and ztunnel name a line's pod, so that a line cannot speak for another pod.
func withoutSource(line string) string {
	line = strings.TrimSpace(line)
	var fields map[string]any
	if json.Unmarshal([]byte(line), &fields) == nil {
		maps.DeleteFunc(fields, func(key string, _ any) bool { return strings.EqualFold(key, "kubernetes") })
		text, _ := json.Marshal(fields) // it was decoded from JSON
		line = string(text)
	}
	return strings.ReplaceAll(line, "src.addr", "-")
}
