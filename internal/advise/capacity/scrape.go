package capacity

import (
	"bytes"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Scrape is what one istiod pod said of itself to Prometheus.
type Scrape struct {
	Pod         string // the pod's name or address, or the file's name without its extension
	Connections int
	Resident    int64  // bytes
	Namespace   string // empty if unknown
	Highest     int64  // the highest recent value of Resident; 0 if unknown
	Replaced    bool   // in Question.Monitored, the pod no longer runs, and only Highest applies
}

// ParseScrape reads the metrics of a pod, as its port 15014 gives them.
func ParseScrape(file string, text []byte) (Scrape, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	var trimmed bytes.Buffer // Copied text often has trailing spaces or no final newline, which the parser rejects.
	for line := range bytes.Lines(text) {
		trimmed.Write(bytes.TrimSpace(line))
		trimmed.WriteByte('\n')
	}
	families, err := parser.TextToMetricFamilies(&trimmed)
	if err != nil {
		return Scrape{}, fmt.Errorf("%s: not in Prometheus text format: %w", file, err)
	}
	sum := func(name string) (total float64) {
		for _, m := range families[name].GetMetric() {
			total += m.GetGauge().GetValue() + m.GetUntyped().GetValue()
		}
		return total
	}
	connections, resident := sum("pilot_xds"), sum("process_resident_memory_bytes")
	switch {
	case families["pilot_info"] == nil:
		return Scrape{}, fmt.Errorf("%s: not istiod metrics (pilot_info is missing)", file)
	case !(connections >= 0 && connections <= mostOf) || !(resident >= 0 && resident <= math.MaxInt64/2):
		return Scrape{}, fmt.Errorf("%s: metric out of range (pilot_xds=%g, process_resident_memory_bytes=%g)", file, connections, resident)
	}
	name := filepath.Base(file)
	return Scrape{Pod: strings.TrimSuffix(name, filepath.Ext(name)), Connections: int(connections), Resident: int64(resident)}, nil
}

// scraped takes the pods and connections as they are in the place of those that were
// predicted.
func (e *istiod) scraped(list []Scrape, flag string) {
	if len(list) == 0 {
		return
	}
	out, all, connections := &result.Scraped{}, 0.0, []float64(nil)
	for _, s := range list {
		n := float64(s.Connections)
		l := e.loadOf(&e.Load, n, &e.Settings)
		out.Pods = append(out.Pods, result.ScrapedPod{
			Name: s.Pod, Connections: s.Connections, Resident: s.Resident, Highest: s.Highest, Quiet: int64(l.quiet()), Peak: int64(l.peak()),
		})
		all, connections = all+n, append(connections, n)
	}
	out.Evenness = result.EvennessOf(connections)
	e.Scraped = out
	e.exceeded()
	if pods := int(e.Settings.Replicas.Value); e.missing(len(list), all) {
		each := max(all/float64(len(list)), (float64(e.Load.Connections)-all)/float64(pods-len(list)))
		e.unseen = fmt.Sprintf("each istiod pod without metrics has %d connections (metrics were supplied for %d of %d pods)",
			ceil(each), len(list), pods)
		for len(connections) < pods {
			all, connections = all+each, append(connections, each)
		}
	} else {
		e.Settings.Replicas = result.Figure{Value: int64(len(list)), From: result.Given, Text: flag}
	}
	slices.Sort(connections)
	for i := range min(len(e.above), len(connections)) {
		e.above[i] = connections[len(connections)-1-i] - all/float64(len(connections))
	}
	if all > 0 && e.Load.Connections > 0 {
		e.actual.Connections.Times = all / float64(e.Load.Connections)
		e.Load = e.actual.on(e.Load)
	}
}

// missing reports whether there are more pods than so many with so many connections together. An
// autoscaler may have taken some away, unless connections are missing, too.
func (e *istiod) missing(pods int, connections float64) bool {
	least := int(e.Settings.Replicas.Value)
	if e.scales() && connections*inexact > float64(e.Load.Connections) {
		least = e.scaler.Least
	}
	return pods < least
}

// inexact is by how many times memory may be more than what is predicted (docs/accuracy.md).
const inexact = 1.15

// exceeded believes the pods where one uses more than it is predicted to have at a peak, by
// however little if that is nearly all of its memory.
func (e *istiod) exceeded() {
	var worst *result.ScrapedPod
	for i := range e.Scraped.Pods {
		p, least := &e.Scraped.Pods[i], inexact
		if float64(p.Resident) > comfortable*float64(e.Settings.Memory.Value) {
			least = 1
		}
		if times := float64(p.Resident) / float64(max(p.Peak, 1)); times > max(e.Scraped.Times, least) {
			worst, e.Scraped.Times = p, times
		}
	}
	if worst != nil {
		e.exceeds = fmt.Sprintf("istiod needs %.1f times the predicted memory. The metrics show that %s uses %d MiB with %d connections. Check "+
			"that the metrics belong to this mesh, or run capacity fit to calibrate the memory model",
			e.Scraped.Times, worst.Name, worst.Resident/mebi, worst.Connections)
	}
}
