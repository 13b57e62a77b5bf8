package prometheus

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/common/model"
	"golang.org/x/sync/errgroup"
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
	// File is a Prometheus query result for package traffic. Its warnings describe missing data.
	File []byte
	// Days counts the days that have any series.
	Days int
	// StaleDays counts the most recent days that have no series.
	StaleDays int
}

// TrafficOptions configure Client.Traffic.
type TrafficOptions struct {
	// AllowIncomplete turns partial responses, and failed queries before the last day, into warnings.
	AllowIncomplete bool
	// Progress is never called concurrently.
	Progress func(days, pairs int)
}

// daySet has bit n set for the 24 hours that ended n days ago.
type daySet uint64

type trafficReader struct {
	*Client
	TrafficOptions

	mu       sync.Mutex
	pairs    map[string]daySet // by the series' labels, as JSON
	problems map[int]error     // by age in days
	finished int
}

// Traffic reads the clients and hosts of the last TrafficDays, one day at a time.
func (c *Client) Traffic(ctx context.Context, o TrafficOptions) (*Traffic, error) {
	r := &trafficReader{Client: c, TrafficOptions: o, pairs: map[string]daySet{}, problems: map[int]error{}}
	r.Progress(0, 0)
	// The other days start with the slices that the last day needed, so that the server does not have to reject each of them.
	plan, err := r.readDay(ctx, 0, []slice{{length: day, selector: c.selector}})
	if err != nil {
		return nil, err
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentQueries)
	for age := 1; age < TrafficDays; age++ {
		group.Go(func() error {
			_, err := r.readDay(groupCtx, age, plan)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	if len(r.pairs) == 0 && len(r.problems) == 0 {
		return nil, c.missing(TrafficMetrics)
	}
	return r.result()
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
	r.Progress(r.finished, len(r.pairs))
	return accepted, nil
}

func (r *trafficReader) readSlice(ctx context.Context, age int, s slice) error {
	series, partial, err := r.query(ctx, pairsQuery(s.selector, s.length), r.end(age, s))
	switch {
	case err != nil:
		return err
	case partial != "" && !r.AllowIncomplete:
		return partialError(partial)
	case partial != "":
		r.recordProblem(age, partialError(partial))
	}
	return r.add(age, series)
}

func (r *trafficReader) add(age int, series model.Vector) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, sample := range series {
		if len(r.pairs) > maxPairs {
			return fmt.Errorf("there are more than %d client-host pairs. Select fewer series with --prometheus-selector", maxPairs)
		}
		if sample.Metric == nil {
			return errNotPrometheus
		}
		sample.Metric[daysLabel] = daysValue
		labels, err := json.Marshal(sample.Metric)
		if err != nil {
			return err
		}
		r.pairs[string(labels)] |= 1 << age
	}
	r.Progress(r.finished, len(r.pairs))
	return nil
}

func (r *trafficReader) recordProblem(age int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.problems[age] = err
}

func (r *trafficReader) date(age int) string { return r.end(age, slice{}).UTC().Format(time.DateOnly) }

// result writes one sorted line for each series, without a timestamp, so that the changes to a committed file are easy to review.
func (r *trafficReader) result() (*Traffic, error) {
	file := bytes.NewBufferString(`{"status":"success",`)
	if len(r.problems) > 0 {
		age := slices.Min(slices.Collect(maps.Keys(r.problems)))
		warning, err := json.Marshal(fmt.Sprintf("data is missing for %d of %d days. For %s, %v",
			len(r.problems), TrafficDays, r.date(age), r.problems[age]))
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(file, `"warnings":[%s],`, warning)
	}
	file.WriteString(`"data":{"resultType":"vector","result":[`)
	var all daySet
	for i, labels := range slices.Sorted(maps.Keys(r.pairs)) {
		if i > 0 {
			file.WriteByte(',')
		}
		fmt.Fprintf(file, "\n"+`{"metric":%s,"value":[0,"%d"]}`, labels, bits.OnesCount64(uint64(r.pairs[labels])))
		all |= r.pairs[labels]
	}
	file.WriteString("\n]}}\n")
	stale := min(bits.TrailingZeros64(uint64(all)), TrafficDays)
	return &Traffic{File: file.Bytes(), Days: bits.OnesCount64(uint64(all)), StaleDays: stale}, nil
}
