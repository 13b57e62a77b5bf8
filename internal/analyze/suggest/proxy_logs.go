package suggest

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/proxylogs"
)

// proxyLogsName is the source of the records that Options.Logs adds.
const proxyLogsName = "proxy logs"

// UnreadLog is a client with passthrough traffic whose logs cannot show all of that traffic.
type UnreadLog struct {
	Namespace string            `json:"namespace"`
	Client    string            `json:"client"` // as "namespace/workload"
	Reason    proxylogs.Problem `json:"reason"`
}

// loggedClient is a client whose logs are read.
type loggedClient struct {
	*client
	pods        []string
	isFailing   bool
	sentToday   bool
	hasLines    bool
	readProblem proxylogs.Problem
}

// logCollector reads the proxies' logs for --proxy-logs.
type logCollector struct {
	*invocation
	*evidence // only its clients and targets are used
}

// readProxyLogs adds the logs of the clients with recent passthrough traffic to the traffic data. That outdates the baseline.
func (lc *logCollector) readProxyLogs() (unread []UnreadLog) {
	clients := lc.clientsToLog()
	// Every client gets one pod before any gets two, so that a large Deployment cannot use up the limits.
	for round, more := 0, true; more && lc.ctx.Err() == nil; round++ {
		more = false
		for _, c := range clients {
			if round < len(c.pods) {
				more = true
				lc.readProxyLog(c, c.pods[round])
			}
		}
	}
	for _, c := range clients {
		problem := c.readProblem
		switch {
		case problem != "", c.hasLines, !c.sentToday:
		case len(c.pods) == 0:
			problem = proxylogs.Unreadable
		default:
			problem = proxylogs.NotLogged
		}
		if problem != "" {
			unread = append(unread, UnreadLog{c.namespace, c.id(), problem})
		}
	}
	return unread
}

func (lc *logCollector) readProxyLog(c *loggedClient, pod string) {
	log := lc.Logs.Read(lc.ctx, c.namespace, pod)
	// An error means that only Envoy's own messages mention the clusters.
	hasRequests := len(log.Text) > 0 && lc.traffic.ReadNamed(proxyLogsName, bytes.NewReader(log.Text)) == nil
	if log.Problem != proxylogs.NotLogged {
		c.hasLines = c.hasLines || hasRequests
		c.readProblem = cmp.Or(c.readProblem, log.Problem)
	}
}

// clientsToLog returns the clients with a Sidecar and passthrough traffic without a host. Those with failures come first.
func (lc *logCollector) clientsToLog() []*loggedClient {
	pods := map[dependency.Client][]string{}
	for i := range lc.snap.Pods {
		if pod := &lc.snap.Pods[i]; !pod.Idle && pod.Source.File == "" && pod.Phase != "Pending" {
			id := dependency.ClientOf(pod)
			pods[id] = append(pods[id], pod.Name)
		}
	}
	passthrough := lc.passthroughByClient(lc.invocation)
	var failing, others []*loggedClient
	for _, t := range lc.targets {
		if !t.isScoped() || lc.Namespace != "" && t.namespace != lc.Namespace {
			continue
		}
		for _, c := range t.clients {
			logged := &loggedClient{client: c}
			if !logged.addTraffic(passthrough[c]) {
				continue
			}
			for _, id := range c.ids {
				logged.pods = append(logged.pods, pods[id]...)
			}
			if logged.isFailing {
				failing = append(failing, logged)
			} else {
				others = append(others, logged)
			}
		}
	}
	return slices.Concat(failing, others)
}

// addTraffic reports whether some traffic without a host is recent enough to be in the logs.
func (c *loggedClient) addTraffic(observed []dependency.Observation) (isRecent bool) {
	for i := range observed {
		if o := &observed[i]; o.Passthrough && o.Host == unknownHost {
			isRecent = isRecent || sentDays(o)&lastTwoDays != 0
			c.sentToday = c.sentToday || sentDays(o)&lastDay != 0
			c.isFailing = c.isFailing || o.Activity.Failed&lastDay != 0
		}
	}
	return isRecent
}

// warnOfUnreadLogs writes one warning for each reason.
func (dc *dailyCheck) warnOfUnreadLogs() {
	const fallback = "so only the metrics of these clients were checked."
	for _, w := range []struct {
		problem proxylogs.Problem
		format  string
	}{
		{proxylogs.Forbidden, "Reading the logs of %s is forbidden, " + fallback + " To print the role, invocation: kubectl mesh-audit rbac"},
		{proxylogs.NotLogged, "The logs of %s have no passthrough traffic of the last day, " + fallback + " Access logs might be off."},
		{proxylogs.Unreadable, "The logs of %s could not be read, " + fallback + " A pod might have ended, or its node might be down."},
		{proxylogs.TooLarge, "The logs of %s are too large to read completely, so they might name more hosts. Select a namespace with -n."},
	} {
		var clients []string
		for _, u := range dc.unreadLogs {
			if u.Reason == w.problem {
				clients = append(clients, u.Client)
			}
		}
		if len(clients) > 0 {
			dc.warnf(w.format, examples(clients))
		}
	}
}

// usableLogs drops the lines of logs that were not read completely. They can name a missing host, but cannot rule one out.
func (dc *dailyCheck) usableLogs(c *client, observed []dependency.Observation) []dependency.Observation {
	if !slices.ContainsFunc(dc.unreadLogs, func(u UnreadLog) bool { return u.Client == c.id() }) {
		return observed
	}
	return slices.DeleteFunc(slices.Clone(observed), func(o dependency.Observation) bool { return o.Source.File == proxyLogsName })
}
