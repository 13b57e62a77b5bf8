package fairness

import (
	"cmp"
	"maps"
	"math"
	"slices"

	flowcontrolv1 "k8s.io/api/flowcontrol/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

type schema struct {
	name string
	spec *flowcontrolv1.FlowSchemaSpec
}

// config is what an API server sorts requests by.
type config struct {
	schemas []schema // in the order in which they are tried
	levels  map[string]*level
	refused []result.Gap // levels that the API server takes not as they are
}

type level struct {
	result.PriorityLevel
	lendable, borrowing *int32 // percent of its seats; nil: none lent, any borrowed
}

func configOf(snap *snapshot.Snapshot, seats int) *config {
	c := &config{levels: map[string]*level{}}
	for i := range snap.PriorityLevels {
		l := &snap.PriorityLevels[i]
		switch {
		case l.Spec == nil:
		case impossible(l.Spec):
			c.refused = append(c.refused, result.Gap{Kind: result.Unread, Object: l.Ref(),
				Text: "this priority level was skipped because it has a negative value or a percentage above 100"})
		default:
			c.addLevel(l.Name, l.Spec, false)
		}
	}
	for i := range snap.FlowSchemas {
		if s := &snap.FlowSchemas[i]; s.Spec != nil {
			c.schemas = append(c.schemas, schema{s.Name, s.Spec})
		}
	}
	c.complete(snap)
	// The API server passes over those that lead nowhere.
	c.schemas = slices.DeleteFunc(c.schemas, func(s schema) bool { return c.levels[s.spec.PriorityLevelConfiguration.Name] == nil })
	slices.SortFunc(c.schemas, func(a, b schema) int {
		return cmp.Or(cmp.Compare(a.precedence(), b.precedence()), cmp.Compare(a.name, b.name))
	})
	for _, s := range c.schemas {
		l := c.levels[s.spec.PriorityLevelConfiguration.Name]
		l.FlowSchemas = append(l.FlowSchemas, s.name)
	}
	c.share(seats)
	return c
}

// precedence is that of the API where none is written.
func (s *schema) precedence() int32 { return cmp.Or(s.spec.MatchingPrecedence, 1000) }

// addLevel reads a level, with the API's defaults (k8s.io/kubernetes
// pkg/apis/flowcontrol/v1/defaults.go).
func (c *config) addLevel(name string, spec *flowcontrolv1.PriorityLevelConfigurationSpec, assumed bool) {
	l := &level{PriorityLevel: result.PriorityLevel{Name: name, Assumed: assumed, FlowSchemas: []string{}}}
	c.levels[name] = l
	if spec.Type == flowcontrolv1.PriorityLevelEnablementExempt {
		l.Exempt = true
		if e := spec.Exempt; e != nil {
			l.Shares, l.lendable = int(valueOf(e.NominalConcurrencyShares, 0)), e.LendablePercent
		}
		return
	}
	limited := spec.Limited
	if limited == nil {
		limited = &flowcontrolv1.LimitedPriorityLevelConfiguration{}
	}
	l.Shares, l.lendable, l.borrowing = int(valueOf(limited.NominalConcurrencyShares, 30)), limited.LendablePercent, limited.BorrowingLimitPercent
	if limited.LimitResponse.Type == flowcontrolv1.LimitResponseTypeReject {
		return
	}
	q := limited.LimitResponse.Queuing
	if q == nil {
		q = &flowcontrolv1.QueuingConfiguration{}
	}
	l.Queues, l.HandSize, l.QueueLength = int(cmp.Or(q.Queues, 64)), int(cmp.Or(q.HandSize, 8)), int(cmp.Or(q.QueueLengthLimit, 50))
}

// impossible reports numbers that the API server refuses (k8s.io/kubernetes
// pkg/apis/flowcontrol/validation).
func impossible(spec *flowcontrolv1.PriorityLevelConfigurationSpec) bool {
	var numbers []int32
	percent := func(p *int32) int32 { return min(valueOf(p, 0), 100-valueOf(p, 0)) }
	if e := spec.Exempt; e != nil {
		numbers = append(numbers, valueOf(e.NominalConcurrencyShares, 0), percent(e.LendablePercent))
	}
	if l := spec.Limited; l != nil {
		numbers = append(numbers, valueOf(l.NominalConcurrencyShares, 0), percent(l.LendablePercent), valueOf(l.BorrowingLimitPercent, 0))
		if q := l.LimitResponse.Queuing; q != nil {
			numbers = append(numbers, q.Queues, q.HandSize, q.QueueLengthLimit)
		}
	}
	return slices.Min(append(numbers, 0)) < 0
}

func valueOf(p *int32, otherwise int32) int32 {
	if p == nil {
		return otherwise
	}
	return *p
}

// share gives each level its part of the seats of an API server (k8s.io/apiserver
// pkg/util/flowcontrol/apf_controller.go finishQueueSetReconfigsLocked, 0.37.2).
func (c *config) share(seats int) {
	sum := 0
	for _, l := range c.levels {
		sum += l.Shares
	}
	for _, l := range c.levels {
		l.Seats = int(math.Ceil(float64(seats) * float64(l.Shares) / float64(max(sum, 1))))
		part := func(percent int32) int { return int(math.Round(float64(l.Seats) * float64(percent) / 100)) }
		l.Least = l.Seats - part(valueOf(l.lendable, 0))
		l.Most = seats
		if l.borrowing != nil {
			l.Most = min(l.Seats+part(*l.borrowing), seats)
		}
	}
}

// mostForList is how many seats one list may take of a level, by the estimate that caps
// it at the limit (same file, priorityLevelMaxSeatsPercent).
func (l *level) mostForList(limit int) int {
	if l.Queues == 0 {
		return limit
	}
	return min(limit, max(1, min(int(math.Ceil(0.15*float64(l.Seats))), l.Seats/max(l.HandSize, 1))))
}

// list has the levels by name.
func (c *config) list() []result.PriorityLevel {
	out := []result.PriorityLevel{}
	for _, name := range slices.Sorted(maps.Keys(c.levels)) {
		out = append(out, c.levels[name].PriorityLevel)
	}
	return out
}

// sort finds the schema for a request; who matches none has the last one, catch-all.
func (c *config) sort(who *result.APIUser, r *request) *schema {
	for i := range c.schemas {
		if matches(c.schemas[i].spec, who, r) {
			return &c.schemas[i]
		}
	}
	return &c.schemas[len(c.schemas)-1]
}
