//go:build linux

package live

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/conformance/internal/sent"
)

// Memory is the anonymous resident memory of an idle Envoy, in MiB.
type Memory struct {
	Start float64 `json:"anonMiB"`
	Peak  float64 `json:"peakMiB"` // the highest value during a change
}

// MeasureMemory starts one Envoy without a mesh around it, and then sends it a changed configuration.
func MeasureMemory(ctx context.Context, o Options, before, after *sent.Proxy) (out Memory, err error) {
	m, p := &Mesh{Options: o, withoutLogs: true}, &pod{Pod: &corev1.Pod{}, proxy: before}
	p.Namespace, p.Name, _ = strings.Cut(before.Name, "/")
	if err := m.prepare(); err != nil {
		return out, err
	}
	if err := errors.Join(replaceResolver(o.Dir, nil), m.serveDNS()); err != nil { // lookups fail without delaying the start
		return out, err
	}
	if p.host, err = newHost("pod", "10.0.0.1"); err != nil {
		return out, err
	}
	m.pods = []*pod{p}
	if err := m.startEnvoy(ctx, p); err != nil {
		return out, err
	}
	if err := m.waitUntilReady(ctx, p); err != nil {
		return out, err
	}
	status, err := statusWhenIdle(p.envoy.Process.Pid)
	if err != nil {
		return out, err
	}
	out.Start = status["RssAnon"]
	changed := &discovery.DeltaDiscoveryResponse{}
	if err := errors.Join(proto.Unmarshal(after.Resources, changed), adapt(changed, "")); err != nil {
		return out, err
	}
	if err := p.server.push(changed.GetResources()); err != nil {
		return out, err
	}
	if status, err = statusWhenIdle(p.envoy.Process.Pid); err != nil {
		return out, err
	}
	if rejections := m.Rejections(); len(rejections) > 0 {
		return out, fmt.Errorf("the proxy rejected its configuration: %s", rejections[0])
	}
	out.Peak = status["VmHWM"] - status["RssFile"]
	return out, nil
}

var statusLine = regexp.MustCompile(`(\w+):\s+(\d+) kB`)

// statusWhenIdle returns the sizes in /proc/PID/status, in MiB, once the main thread has slept for longer than
// Envoy's interval for flushing statistics. A fixed delay would be too short on a busy machine.
func statusWhenIdle(pid int) (map[string]float64, error) {
	const interval, idleChecks, busyChecks = 200 * time.Millisecond, 30, 5
	var text []byte
	for start, idle, busy := time.Now(), 0, 0; idle < idleChecks; time.Sleep(interval) {
		var err error
		if text, err = os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)); err != nil {
			return nil, err
		}
		if strings.Contains(string(text), "State:\tS") {
			idle, busy = idle+1, 0
		} else if busy++; busy >= busyChecks { // longer than a flush
			idle = 0
		}
		if time.Since(start) > 3*startLimit {
			return nil, errors.New("the proxy does not become idle")
		}
	}
	sizes := map[string]float64{}
	for _, match := range statusLine.FindAllStringSubmatch(string(text), -1) {
		kib, err := strconv.ParseFloat(match[2], 64)
		if err != nil {
			return nil, err
		}
		sizes[match[1]] = kib / 1024
	}
	return sizes, nil
}

// push sends all resources again in istiod's order. Envoy ignores those that are unchanged or that it has not subscribed to.
func (s *xdsServer) push(resources []*discovery.Resource) error {
	s.sending.Lock()
	defer s.sending.Unlock()
	s.resources = resources
	for _, kind := range []string{".Cluster", ".ClusterLoadAssignment", ".Listener", ".RouteConfiguration"} {
		response := &discovery.DeltaDiscoveryResponse{Nonce: "2"}
		for _, r := range resources {
			if url := r.GetResource().GetTypeUrl(); strings.HasSuffix(url, kind) {
				response.TypeUrl, response.Resources = url, append(response.Resources, r)
			}
		}
		if len(response.GetResources()) > 0 {
			if err := s.stream.Send(response); err != nil {
				return err
			}
		}
	}
	return nil
}
