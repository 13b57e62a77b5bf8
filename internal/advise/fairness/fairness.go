// Package fairness finds the API Priority and Fairness levels that serve istiod and the current user,
// and computes their concurrency limits.
package fairness

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// DefaultSeats is --max-requests-inflight and --max-mutating-requests-inflight of an API
// server together, unless it is told otherwise.
const DefaultSeats = 400 + 200

// Question is what an answer is made of.
type Question struct {
	Snapshot *snapshot.Snapshot
	Mesh     *result.MeshInfo
	Seats    int              // of one API server; 0: DefaultSeats
	Read     *result.APIStats // how the snapshot was read from a cluster; nil: from files
}

// Answer tells who gets what.
func Answer(q Question) *result.Fairness {
	out := &result.Fairness{
		APIVersion: result.APIVersion, Kind: result.KindFairnessReport, Relist: []result.ListCost{}, Gaps: slices.Clone(q.Snapshot.Gaps),
		Seats: result.Figure{Value: int64(q.Seats), From: result.Given, Text: "--server-seats"},
	}
	if q.Seats == 0 {
		out.Seats = result.Figure{Value: DefaultSeats, From: result.Presumed,
			Text: "the sum of the API server defaults --max-requests-inflight=400 and --max-mutating-requests-inflight=200"}
	}
	c := configOf(q.Snapshot, int(out.Seats.Value))
	out.Gaps = append(out.Gaps, c.refused...)
	out.Askers = askers(&q)
	for i := range out.Askers {
		c.answer(&out.Askers[i])
	}
	out.Levels = c.list()
	if q.Read != nil {
		out.Used = q.Read.Levels
	}
	if len(q.Mesh.ControlPlanes) > 0 {
		out.Relist = relist(&q, c, &out.Askers[0].User)
	}
	return out
}

// asked is a request of a kind that is told.
type asked struct {
	text string
	request
}

// askers are the istiods, and who runs us, where that is known.
func askers(q *Question) []result.Asker {
	out := []result.Asker{}
	for _, c := range q.Mesh.ControlPlanes {
		a := result.Asker{Name: "istiod of revision " + c.Revision}
		if c.Cluster != "" {
			a.Name += " in cluster " + c.Cluster
		}
		a.User, a.Assumed = accountOfIstiod(q.Snapshot.OfCluster(c.Cluster), &c)
		out = append(out, a)
	}
	if q.Read != nil && q.Read.User.Name != "" {
		out = append(out, result.Asker{Name: You, User: q.Read.User})
	}
	return out
}

// You is the name of the Asker who runs us.
const You = "you"

// accountOfIstiod is who istiod is to the API server. The chart names the service account
// as the Deployment.
func accountOfIstiod(snap *snapshot.Snapshot, c *result.ControlPlane) (who result.APIUser, assumed string) {
	name := ""
	for i := range snap.Istiods {
		if d := &snap.Istiods[i]; d.Namespace == c.Ref.Namespace && d.Name == c.Ref.Name {
			name = d.ServiceAccount
		}
	}
	if name == "" {
		name, assumed = cmp.Or(c.Ref.Name, "istiod"), "the Helm chart's default service account"
	}
	return result.APIUser{
		Name:   accountPrefix + c.Namespace + ":" + name,
		Groups: []string{"system:serviceaccounts", "system:serviceaccounts:" + c.Namespace, "system:authenticated"},
	}, assumed
}

// answer sorts what somebody asks for. Requests that get the same are told once.
func (c *config) answer(a *result.Asker) {
	namespace, _, _ := accountOf(a.User.Name)
	var questions []asked
	for _, w := range watched {
		questions = append(questions, asked{"lists", request{verb: "list", group: w.group, resource: w.resource}})
	}
	questions = append(questions, asked{"discovery", request{verb: "get", path: "/apis"}})
	if a.Name != You {
		for _, w := range watched {
			questions = append(questions, asked{"watches", request{verb: "watch", group: w.group, resource: w.resource}})
		}
		questions = append(questions,
			asked{"checks of proxies' tokens", request{verb: "create", group: "authentication.k8s.io", resource: "tokenreviews"}},
			asked{"elections of a leader", request{verb: "update", resource: "configmaps", namespace: namespace}},
			asked{"elections of a leader", request{verb: "update", group: "coordination.k8s.io", resource: "leases", namespace: namespace}})
	}
	for i := range questions {
		s := c.sort(&a.User, &questions[i].request)
		at := slices.IndexFunc(a.Requests, func(r result.Request) bool { return r.FlowSchema == s.name })
		if at < 0 {
			at = len(a.Requests)
			a.Requests = append(a.Requests, result.Request{FlowSchema: s.name, PriorityLevel: s.spec.PriorityLevelConfiguration.Name})
		}
		if r := &a.Requests[at]; !slices.Contains(r.Kinds, questions[i].text) {
			r.Kinds = append(r.Kinds, questions[i].text)
		}
	}
}
