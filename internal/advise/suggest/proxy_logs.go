package suggest

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/proxylogs"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// proxyLogsName is the source of the records that Options.Logs adds.
const proxyLogsName = "proxy logs"

// UnreadLog is a client with passthrough traffic whose logs cannot show all of that traffic.
type UnreadLog struct {
	Namespace string            `json:"namespace"`
	Client    string            `json:"client"` // as "namespace/workload"
	Reason    proxylogs.Problem `json:"reason"`
	// The period that the logs cover, if they are too short.
	CoveredSeconds int64 `json:"coveredSeconds,omitempty"`
}

// loggedClient is a client whose logs are read.
type loggedClient struct {
	*client
	pods        []*snapshot.Pod
	isFailing   bool
	sentToday   bool
	hasLines    bool
	readProblem proxylogs.Problem
	// oldest is the beginning of its longest log. rotated is the latest beginning of a log that lacks its pod's earlier lines.
	oldest, rotated time.Time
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
		u := UnreadLog{Namespace: c.namespace, Client: c.id(), Reason: c.readProblem}
		covered := time.Since(cmp.Or(c.rotated, c.oldest))
		switch {
		case u.Reason != "", !c.sentToday:
		case len(c.pods) == 0:
			u.Reason = proxylogs.Unreadable
		case !c.hasLines && c.rotated.IsZero():
			u.Reason = proxylogs.NotLogged
		case covered < timeline.Day:
			u.Reason = proxylogs.TooShort
			u.CoveredSeconds = max(int64(covered.Seconds()), 1)
		}
		if u.Reason != "" {
			unread = append(unread, u)
		}
	}
	return unread
}

func (lc *logCollector) readProxyLog(c *loggedClient, pod *snapshot.Pod) {
	log := lc.Logs.Read(lc.ctx, c.namespace, pod.Name)
	c.addPeriod(log.Start, time.Unix(pod.Created, 0))
	// An error means that only Envoy's own messages mention the clusters.
	hasRequests := len(log.Text) > 0 && lc.traffic.ReadNamed(proxyLogsName, bytes.NewReader(log.Text)) == nil
	if log.Problem != proxylogs.NotLogged {
		c.hasLines = c.hasLines || hasRequests
		c.readProblem = cmp.Or(c.readProblem, log.Problem)
	}
}

// startupTime is allowed between the creation of a pod and the first line of its proxy.
const startupTime = 10 * time.Minute

// addPeriod records when a pod's log begins. The complete log of a new replica does not shorten the period of the others.
func (c *loggedClient) addPeriod(start, created time.Time) {
	if start.IsZero() {
		return
	}
	if c.oldest.IsZero() || start.Before(c.oldest) {
		c.oldest = start
	}
	if start.Sub(created) > startupTime && time.Since(start) < timeline.Day && start.After(c.rotated) {
		c.rotated = start
	}
}

// clientsToLog returns the clients with a Sidecar and passthrough traffic without a host. Those with failures come first.
// A failing client counts before its first Sidecar too, because the logs limit its acknowledgment to a port.
func (lc *logCollector) clientsToLog() []*loggedClient {
	pods := map[dependency.Client][]*snapshot.Pod{}
	for i := range lc.snap.Pods {
		if pod := &lc.snap.Pods[i]; !pod.Idle && pod.Source.File == "" && pod.Phase != "Pending" {
			id := dependency.ClientOf(pod)
			pods[id] = append(pods[id], pod)
		}
	}
	passthrough := lc.passthroughByClient(lc.invocation)
	var failing, others []*loggedClient
	for _, t := range lc.targets {
		mayGetSidecar := !lc.CheckOnly && !lc.AddOnly
		if !t.isScoped() && !mayGetSidecar || lc.Namespace != "" && t.namespace != lc.Namespace {
			continue
		}
		for _, c := range t.clients {
			logged := &loggedClient{client: c}
			isRecent := logged.addTraffic(passthrough[c])
			if !isRecent || !t.isScoped() && !logged.isFailing {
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
		if o := &observed[i]; isUnnamedSeries(*o) {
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
		{proxylogs.Forbidden, "Reading the logs of %s is forbidden, " + fallback + " To print the role, run: kubectl mesh-audit rbac"},
		{proxylogs.NotLogged, "The logs of %s have no passthrough traffic of the last day, " + fallback + " Access logs might be off."},
		{proxylogs.Unreadable, "The logs of %s could not be read, " + fallback + " A pod might have ended, or its node might be down."},
		{proxylogs.TooLarge, "The logs of %s are too large to read completely, so they might name more hosts. Select a namespace with -n."},
		{proxylogs.TooShort, "The logs of %s cover less than a day, so they might lack a refused connection. " +
			"The kubelet serves only a pod's current log file. If it rotates too soon, log only passthrough traffic."},
	} {
		var clients []string
		for _, u := range dc.unreadLogs {
			switch {
			case u.Reason != w.problem:
			case u.CoveredSeconds > 0:
				clients = append(clients, u.Client+" ("+durationText(time.Duration(u.CoveredSeconds)*time.Second)+")")
			default:
				clients = append(clients, u.Client)
			}
		}
		if len(clients) > 0 {
			dc.warnf(w.format, examples(clients))
		}
	}
}

// usableLogs drops the log lines that cannot explain a client's series. Partial logs can name a missing host, but cannot rule one out.
func (dc *dailyCheck) usableLogs(c *client, observed []dependency.Observation) (usable []dependency.Observation, isComplete bool) {
	var problem proxylogs.Problem
	if i := slices.IndexFunc(dc.unreadLogs, func(u UnreadLog) bool { return u.Client == c.id() }); i >= 0 {
		problem = dc.unreadLogs[i].Reason
	}
	hasUnreadableLines := slices.ContainsFunc(observed, isUnreadableLine)
	usable = slices.DeleteFunc(slices.Clone(observed), func(o dependency.Observation) bool {
		switch {
		case hasUnreadableLines:
			return isUnreadableLine(o) || o.Source.File == proxyLogsName
		case problem == "", o.Source.File != proxyLogsName:
			return false
		case problem == proxylogs.TooShort: // an answered call outside the mesh explains no failure
			return o.Answered && len(o.Records) == 0
		}
		return true
	})
	isCompleteLog := func(o dependency.Observation) bool {
		if o.Source.File == proxyLogsName {
			return namesDestination(o) && problem == ""
		}
		return namesDestination(o) && dc.hasDayOfLogs(c)
	}
	return usable, !hasUnreadableLines && slices.ContainsFunc(usable, isCompleteLog)
}

// hasDayOfLogs reports whether the log files cover a day for a client. The lines of kubectl logs --since=24h span slightly less.
func (dc *dailyCheck) hasDayOfLogs(c *client) bool {
	return dc.dependencies.Coverage().LoggedPeriod(c.samples[0], proxyLogsName) >= timeline.Day-time.Hour
}

func isFromLogFile(o dependency.Observation) bool {
	return namesDestination(o) && o.Source.File != proxyLogsName
}

func isUnreadableLine(o dependency.Observation) bool { return o.Logged && o.Host == unknownHost }

func isUnnamedSeries(o dependency.Observation) bool {
	return o.Passthrough && !o.Logged && o.Host == unknownHost
}
