package history

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

// Source is a file of series.
type Source struct {
	Name string
	What string // one of Names; empty: the metrics tell
	*series.File
}

// taken is a series with what it is of.
type taken struct {
	what, pod    string
	group        string // as in pod
	version      string // of the proxies whose connections alone it counts; empty: of all
	metric, file string
	counter      bool
	rank         int
	as           string // as in result.Taken
	why          string // it is not used; empty: it is
	points       []series.Point
}

// take says of each series what it is of, or why it is not used.
func take(sources []Source) []taken {
	var out []taken
	best, pods := map[string]int{}, podsByInstance(sources)
	for _, src := range sources {
		scale, as := src.scale()
		twins, legends := src.twins(), src.legends()
		for i := range src.Series {
			s := &src.Series[i]
			t := takenOf(src.What, s)
			t.file, t.pod = src.Name, cmp.Or(pods[t.pod], t.pod)
			if t.what == Throttled && !t.counter {
				t.points, t.as = scaled(t.points, scale), as
			}
			t.why = cmp.Or(t.why, legends[i], twins[i], t.impossible())
			if rank, ok := best[t.what]; t.why == "" && (!ok || t.rank < rank) {
				best[t.what] = t.rank
			}
			out = append(out, t)
		}
	}
	for i := range out {
		if t := &out[i]; t.why == "" && t.rank > best[t.what] {
			t.why = "another metric in --series is a better measure of " + t.what
		}
	}
	return out
}

// podsByInstance has the names of pods that are scraped by several jobs, not all of which
// have them as a label.
func podsByInstance(sources []Source) map[string]string {
	out := map[string]string{}
	for _, src := range sources {
		for _, s := range src.Series {
			if pod, from := podLabel(s.Labels), address(s.Labels); pod != "" && from != "" && !strings.HasPrefix(s.Name, "container_") { // these are of a node's instance
				out[from] = pod
			}
		}
	}
	return out
}

// Why series are not used, where they may be all the same for a fit.
const (
	untold = "the analysis does not use this metric"
	noPod  = "the series has no pod label. Add by (pod) to the query's aggregation"
)

// takenOf goes by a series' labels. Prometheus calls one exported_… if the target has another of
// its name.
func takenOf(what string, s *series.Series) taken {
	if what == ThrottledPercent {
		what = Throttled
	}
	t := taken{what: what, metric: s.Name, points: s.Points}
	t.pod = cmp.Or(podLabel(s.Labels), address(s.Labels), podIn(s.Legend))
	t.group = clusterOf(s.Labels) + "/" + cmp.Or(s.Labels["exported_namespace"], s.Labels["namespace"])
	if m, ok := known[s.Name]; ok {
		t.what, t.counter, t.rank = m.what, m.counter, m.rank
	}
	if s.Name == started {
		t.points = changes(t.points)
	}
	if s.Name == limits {
		t.what = map[string]string{"cpu": CPULimit, "memory": MemoryLimit}[s.Labels["resource"]]
	}
	if reason := s.Labels["reason"]; s.Name == ending && reason != "OOMKilled" {
		t.what = ""
	}
	if t.what == Connections {
		t.version = cmp.Or(s.Labels["exported_version"], s.Labels["version"])
	}
	of, has := s.Labels["exported_container"]
	if !has {
		of, has = s.Labels["container"]
	}
	switch {
	case has && of != container:
		t.why = fmt.Sprintf("the series is for container %q, but istiod's container is %s", of, container)
	case !has && strings.HasPrefix(s.Name, "container_"):
		t.why = "the series includes all of the pod's containers; filter the query by container=\"" + container + "\""
	case t.what == "" && s.Name == "":
		t.why = "the series has no metric name; put the type of metric before the file name, as in --series " + Connections + "=FILE"
	case t.what == "":
		t.why = untold
	case t.pod == "":
		t.why = noPod
	}
	return t
}

// podLabel is the pod that labels name; empty: none does.
func podLabel(labels map[string]string) string {
	return cmp.Or(labels["exported_pod"], labels["pod"], labels["pod_name"], labels["kubernetes_pod_name"], ofDeployment.FindString(labels["instance"]))
}

// clusterOf is the cluster that labels name, for which there is no label that all use.
func clusterOf(labels map[string]string) string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if strings.Contains(name, "cluster") || name == "prometheus" {
			out = append(out, labels[name])
		}
	}
	return strings.Join(out, "/")
}

// address is that of a scraped pod, which several clusters may have; empty: not told.
func address(labels map[string]string) string {
	instance := labels["instance"]
	if host, _, err := net.SplitHostPort(instance); err == nil {
		instance = host // jobs may scrape several ports
	}
	if instance == "" {
		return ""
	}
	return strings.TrimSpace(clusterOf(labels) + " " + instance)
}

// account lists what became of the series, those that are alike in one.
func account(list []taken) []result.Taken {
	out := []result.Taken{}
	for _, t := range list {
		one := result.Taken{For: t.what, Metric: t.metric, File: t.file, As: t.as, Why: t.why}
		if t.why != "" {
			one.For, one.As = "", ""
		}
		at := slices.IndexFunc(out, func(o result.Taken) bool {
			o.Count = 0
			return o == one
		})
		if at < 0 {
			at, out = len(out), append(out, one)
		}
		out[at].Count++
	}
	return out
}
