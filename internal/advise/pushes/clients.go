package pushes

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"istio.io/api/label"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// requestReason is the reason for which a proxy requested configuration.
type requestReason int

const (
	newPod requestReason = iota
	reconnection
	scheduledReconnection // see Workload.reasonOf
	subscription          // a connected proxy learned of new clusters or listeners
)

// client is a proxy of the log.
type client struct {
	workload workloadName
	isInMesh bool // the mesh has its workload
	reason   requestReason
	effect   *effect // its unit is one requested byte
}

// pricedAs returns the workload whose configuration the client receives.
func (c *client) pricedAs() workloadName {
	if c.isInMesh {
		return c.workload
	}
	return workloadName{c.workload.namespace, anyPod}
}

type workloadName struct{ namespace, name string }

func (w workloadName) String() string { return w.namespace + "/" + w.name }

func workloadOf(p *result.Proxy) workloadName {
	_, name, _ := strings.Cut(p.Workload, "/")
	return workloadName{p.Namespace, cmp.Or(name, p.Name)}
}

// anyPod is the name of the simulated workload that prices all unknown workloads of a namespace.
const anyPod = "mesh-audit-any-pod"

// clients finds the proxies of a log in a mesh.
type clients struct {
	byProxy map[*pushlog.Proxy]*client
	effects map[workloadName]*effect // of the workloads that requested configuration

	current *audit.Computation
	sizes   map[workloadName]int64 // in the current mesh; set on first use
}

func newClients(log *pushlog.Log, current *audit.Computation) *clients {
	c := &clients{byProxy: map[*pushlog.Proxy]*client{}, effects: map[workloadName]*effect{}, current: current}
	if len(log.Proxies) == 0 {
		return c
	}
	index, start := indexWorkloads(current), log.Whole().Start
	for _, proxy := range log.Proxies {
		found := &client{}
		c.byProxy[proxy] = found
		found.workload, found.isInMesh = index.find(proxy)
		if _, hasRequests := log.Requests[proxy]; !hasRequests {
			continue
		}
		switch {
		case len(proxy.Connections) == 0:
			found.reason = subscription
		case proxy.Reconnects(), c.ranBefore(proxy, start):
			found.reason = reconnection
		}
		priced := found.pricedAs()
		if c.effects[priced] == nil {
			c.effects[priced] = &effect{basis: logged}
		}
		found.effect = c.effects[priced]
	}
	return c
}

// ranBefore reports whether the mesh shows that a pod is too old to connect for the first time in the log.
func (c *clients) ranBefore(proxy *pushlog.Proxy, start time.Time) bool {
	const startupTime = 5 * time.Minute
	if c.current == nil {
		return false
	}
	pod := snapshot.Find(c.current.Mesh().Snapshot.Pods, snapshot.Key{Kind: "Pod", Namespace: proxy.Namespace, Name: proxy.Pod})
	hasKnownAge := pod != nil && !pod.Assumed && pod.Created > 0
	return hasKnownAge && pod.Created < start.Add(-startupTime).Unix()
}

// workloadIndex has the workloads of a mesh, including those without running pods.
type workloadIndex struct {
	byPod map[workloadName]workloadName
	known map[workloadName]bool
}

func indexWorkloads(m *audit.Computation) workloadIndex {
	x := workloadIndex{map[workloadName]workloadName{}, map[workloadName]bool{}}
	if m == nil {
		return x
	}
	for i := range m.Audit.Proxies {
		p := &m.Audit.Proxies[i]
		x.byPod[workloadName{p.Namespace, p.Name}] = workloadOf(p)
		x.known[workloadOf(p)] = true
	}
	for _, w := range idle.FindAll(m.Mesh().Snapshot) {
		x.known[workloadName{w.Namespace, w.Name}] = true
	}
	return x
}

// generatedSuffix matches what controllers append to a name: an ordinal, a schedule time, a hash, or random characters without vowels.
var generatedSuffix = regexp.MustCompile(`.-([0-9]+|[0-9a-f]{8,10}|[b-df-hj-np-tv-xz0-9]{5,10})$`)

// find returns the workload of a pod. If the mesh lacks it, that is the pod's name without its generated suffixes.
func (x workloadIndex) find(proxy *pushlog.Proxy) (w workloadName, isInMesh bool) {
	w = workloadName{proxy.Namespace, proxy.Pod}
	if owner, found := x.byPod[w]; found {
		return owner, true
	}
	const maxSuffixes = 3 // of a CronJob's indexed Job
	for range maxSuffixes {
		if x.known[w] || !generatedSuffix.MatchString(w.name) {
			break
		}
		w.name = w.name[:strings.LastIndexByte(w.name, '-')]
	}
	return w, x.known[w]
}

// growthIn returns the size of each client's own configuration in a variant of the mesh, relative to the current size.
// It omits the clients whose size is unknown.
func (c *clients) growthIn(variant *audit.Computation, revisions []string) map[*effect]float64 {
	growth := map[*effect]float64{}
	if len(c.effects) == 0 {
		return growth
	}
	if c.sizes == nil {
		c.sizes = c.sizesIn(c.current, revisions)
	}
	after := c.sizesIn(variant, revisions)
	for w, e := range c.effects {
		if c.sizes[w] > 0 && after[w] > 0 {
			growth[e] = float64(after[w]) / float64(c.sizes[w])
		}
	}
	return growth
}

// sizesIn returns the configuration size of a proxy of each client. It simulates a pod for those that have none, such as finished Jobs.
func (c *clients) sizesIn(m *audit.Computation, revisions []string) map[workloadName]int64 {
	sizes := map[workloadName]int64{}
	addSizes(sizes, m.Audit)
	snap := m.Mesh().Snapshot
	var absent []snapshot.Workload
	for _, w := range idle.FindAll(snap) {
		if name := (workloadName{w.Namespace, w.Name}); c.effects[name] != nil && sizes[name] == 0 {
			absent = append(absent, w)
		}
	}
	labels := map[string]string{injection.PodKey: "true"}
	if len(revisions) > 0 && revisions[0] != "default" {
		labels[label.IoIstioRev.Name] = revisions[0]
	}
	for w := range c.effects {
		if w.name == anyPod && w.namespace != "" {
			absent = append(absent, snapshot.Workload{Meta: snapshot.Meta{Kind: "Job", Namespace: w.namespace, Name: anyPod}, PodLabels: labels})
		}
	}
	if len(absent) == 0 {
		return sizes
	}
	simulated := idle.Run(snap, absent, idle.Options{})
	pods := map[string]bool{}
	for i := range simulated.Pods {
		if pod := &simulated.Pods[i]; pod.Idle && snapshot.Find(snap.Pods, pod.Key()) == nil {
			pods[pod.Namespace+"/"+pod.Name] = true
		}
	}
	computed, err := audit.Compute(simulated, audit.Options{Brief: true, Sizes: true, Select: audit.Selection{Pods: pods}})
	if err == nil { // otherwise, no saving is promised for these clients
		addSizes(sizes, computed.Audit)
	}
	return sizes
}

func addSizes(sizes map[workloadName]int64, a *result.Audit) {
	byGroup := make(map[string]int64, len(a.Groups))
	for i := range a.Groups {
		byGroup[a.Groups[i].ID] = a.Groups[i].Bytes.Total
	}
	for i := range a.Proxies {
		sizes[workloadOf(&a.Proxies[i])] = byGroup[a.Proxies[i].Group]
	}
}
