package prometheus

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/common/model"

	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// TrafficDays is the period that Client.Traffic reads. It includes monthly jobs.
const TrafficDays = 35

const (
	// concurrentQueries leaves most of a server's query slots (20 in Prometheus) to its other users.
	concurrentQueries = 3
	// maxPairs bounds memory if a label has unlimited values, such as a Host header that clients choose.
	maxPairs = 500_000
)

// Traffic is the result of Client.Traffic.
type Traffic struct {
	// File has warnings if data is missing.
	File *savedtraffic.File
	// Days counts the days that have any series.
	Days int
	// StaleDays counts the most recent days that have no series.
	StaleDays int
	// QueriedDays is less than TrafficDays if the other days come from TrafficOptions.Saved.
	QueriedDays int
}

// TrafficOptions configure Client.Traffic.
type TrafficOptions struct {
	// AllowIncomplete turns partial responses, and failed queries before the last day, into warnings.
	AllowIncomplete bool
	// Activity adds the days on which passthrough traffic was sent and answered, with two more queries for each day.
	Activity bool
	// Growth adds the days on which each call was made. Only a saved file needs them, and they read most samples three more times.
	Growth bool
	// Saved is the file of earlier runs, whose complete days are not queried again. It can be nil.
	Saved *savedtraffic.File
	// Progress is never called concurrently.
	Progress func(days, pairs int)
}

// daySet has bit n set for the 24 hours that ended n days ago.
type daySet uint64

type trafficReader struct {
	*Client
	TrafficOptions

	// decoding admits one response at a time, because its labels take several times the memory of its text.
	decoding sync.Mutex

	mu       sync.Mutex
	series   map[*subject]map[string]daySet // by labels, as JSON
	problems map[int]error                  // by age in days
	finished int
}

// Traffic reads the clients and hosts of the last TrafficDays, one day at a time.
func (c *Client) Traffic(ctx context.Context, o TrafficOptions) (*Traffic, error) {
	r := &trafficReader{Client: c, TrafficOptions: o, problems: map[int]error{}}
	r.series = map[*subject]map[string]daySet{calls: {}, scrapedProxies: {}, activity: {}, growth: {}}
	if c.randomReplicas > 0 {
		c.notef("warning: each query reaches a random replica of %[1]s, so a replica's outage can hide requests. "+
			"To print the role for reading all replicas, run: kubectl mesh-audit rbac --prometheus %[1]s", c.Name)
	}
	r.Progress(0, 0)
	plan := []slice{
		{subject: calls, length: day, selector: c.selector},
		{subject: scrapedProxies, length: day, selector: c.selector},
	}
	if o.Activity {
		plan = append(plan, slice{subject: activity, length: day, selector: c.selector})
	}
	if o.Growth {
		plan = append(plan, slice{subject: growth, length: day, selector: c.selector})
	}
	// The other days start with the slices that the last day needed, so that the server does not have to reject each of them.
	plan, err := r.readDay(ctx, 0, plan)
	if err != nil {
		return nil, err
	}
	reused, err := r.readEarlierDays(ctx, plan)
	if err != nil {
		return nil, err
	}
	if len(r.series[calls]) == 0 && len(r.problems) == 0 {
		return nil, c.missing(TrafficMetrics)
	}
	read := r.result()
	read.QueriedDays = TrafficDays - reused
	return read, nil
}

func (r *trafficReader) readDays(ctx context.Context, days daySet, plan []slice) error {
	group, groupCtx := background.GroupWithContext(ctx)
	group.SetLimit(concurrentQueries)
	for age := range TrafficDays {
		if days&(1<<age) == 0 {
			continue
		}
		group.Try(func() error {
			_, err := r.readDay(groupCtx, age, plan)
			return err
		})
	}
	return group.Err()
}

// readDay returns the slices that the server accepted. Together, they cover the same data as the plan.
func (r *trafficReader) readDay(ctx context.Context, age int, plan []slice) (accepted []slice, err error) {
	for pending := slices.Clone(plan); len(pending) > 0; {
		s := pending[0]
		pending = pending[1:]
		err := r.readSlice(ctx, age, s)
		if err == nil {
			accepted = append(accepted, s)
			continue
		}
		if halves := r.split(ctx, age, s, failureOf(err)); halves != nil {
			pending = append(halves, pending...)
			continue
		}
		tolerated := r.AllowIncomplete && age > 0 && ctx.Err() == nil
		if !tolerated {
			return nil, fmt.Errorf("cannot read the traffic of %s from %s: %w", r.date(age), r.Name, err)
		}
		r.recordProblem(age, err)
		break
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.finished++
	r.Progress(r.finished, len(r.series[calls]))
	return accepted, nil
}

// attemptsPerReplica makes it unlikely (below 0.01%) that no request reaches the only replica that has a day's data.
const attemptsPerReplica = 8

func (r *trafficReader) readSlice(ctx context.Context, age int, s slice) error {
	for _, query := range s.queries(s.selector, s.length) {
		err := r.readQuery(ctx, age, s, query)
		if err != nil {
			return err
		}
	}
	return nil
}

// readQuery adds the series of all replicas. If it cannot choose the replica, it repeats a query that returns nothing, which is cheap.
func (r *trafficReader) readQuery(ctx context.Context, age int, s slice, query string) error {
	for _, replica := range append([]*Client{r.Client}, r.replicas...) {
		for range max(1, attemptsPerReplica*r.randomReplicas) {
			found, err := r.readQueryFrom(ctx, *replica, age, s, query)
			if err != nil {
				return err
			}
			if found {
				break
			}
		}
	}
	return nil
}

func (r *trafficReader) readQueryFrom(ctx context.Context, client Client, age int, s slice, query string) (found bool, err error) {
	unlock := func() {}
	defer func() { unlock() }()
	client.exchange.beforeDecoding = sync.OnceFunc(func() {
		r.decoding.Lock()
		unlock = r.decoding.Unlock
	})
	series, partial, err := client.query(ctx, query, r.end(age, s))
	switch {
	case err != nil:
		return false, err
	case partial != "" && !r.AllowIncomplete:
		return false, partialError(partial)
	case partial != "":
		r.recordProblem(age, partialError(partial))
	}
	return len(series) > 0, r.add(s.subject, age, series)
}

func (r *trafficReader) add(of *subject, age int, series model.Vector) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, sample := range series {
		if len(r.series[of]) > maxPairs {
			return fmt.Errorf("there are more than %d client-host pairs or pods. Select fewer series with --prometheus-selector", maxPairs)
		}
		if sample.Metric == nil {
			return errNotPrometheus
		}
		reduced := of.reduce(sample.Metric)
		if reduced == nil {
			continue
		}
		labels, err := json.Marshal(reduced)
		if err != nil {
			return err
		}
		r.series[of][string(labels)] |= 1 << age
	}
	r.Progress(r.finished, len(r.series[calls]))
	return nil
}

func (r *trafficReader) recordProblem(age int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.problems[age] = err
}

func (r *trafficReader) date(age int) string { return r.end(age, slice{}).UTC().Format(time.DateOnly) }

func (r *trafficReader) result() *Traffic {
	file := &savedtraffic.File{SomeClients: r.selector.selectsClients(), Proxies: r.dated(scrapedProxies)}
	file.Data.Result = slices.Concat(r.dated(calls), r.dated(activity), r.dated(growth))
	if len(r.problems) > 0 {
		age := slices.Min(slices.Collect(maps.Keys(r.problems)))
		file.Warnings = []string{
			fmt.Sprintf("data is missing for %d of %d days. For %s, %v", len(r.problems), TrafficDays, r.date(age), r.problems[age]),
		}
	}
	var all daySet
	for _, days := range r.series[calls] {
		all |= days
	}
	return &Traffic{File: file, Days: bits.OnesCount64(uint64(all)), StaleDays: min(bits.TrailingZeros64(uint64(all)), TrafficDays)}
}

// dated gives each period of 24 hours the UTC date on which it ends.
func (r *trafficReader) dated(of *subject) (list []savedtraffic.Series) {
	for labels, days := range r.series[of] {
		series := savedtraffic.Series{Metric: []byte(labels)}
		for rest := uint64(days); rest != 0; {
			newest := bits.TrailingZeros64(rest)
			oldest := newest + bits.TrailingZeros64(^(rest >> newest)) - 1
			series.Days = series.Days.Union(timeline.Days(r.end(oldest, slice{}), r.end(newest, slice{})))
			rest &^= 1<<(oldest+1) - 1
		}
		list = append(list, series)
	}
	return list
}
