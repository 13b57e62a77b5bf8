package prometheus

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// criterion scores a server. A higher score is better.
type criterion struct {
	advantage string // completes "which has ..."
	score     func(context.Context, *Client) (int, error)
}

func criteriaFor(wanted Metrics) []criterion {
	criteria := []criterion{{"current data", func(ctx context.Context, c *Client) (int, error) {
		count, err := c.count(ctx, wanted.present(c.selector, day), 0)
		return min(count, 1), err
	}}}
	if slices.Equal(wanted.names, IstiodMetrics.names) { // Istio's production guide does not federate the memory
		criteria = append(criteria, criterion{"istiod's memory", func(ctx context.Context, c *Client) (int, error) {
			running := wanted.present(c.selector, time.Hour)
			return c.count(ctx, "group(process_resident_memory_bytes"+c.selector.String()+" and on (instance) ("+running+"))", 0)
		}})
	}
	return append(criteria,
		criterion{"the longest history", func(ctx context.Context, c *Client) (int, error) { return c.history(ctx, wanted) }},
		criterion{"the traffic of the most namespaces", func(ctx context.Context, c *Client) (int, error) {
			return c.count(ctx, "group by (source_workload_namespace) ("+TrafficMetrics.present(c.selector, time.Hour)+")", 0)
		}})
}

// choose applies the criteria in order until one server remains, and reports its choice.
func (k *cluster) choose(ctx context.Context, found []*Client, wanted Metrics) *Client {
	if len(found) == 1 {
		return found[0]
	}
	best := found
	advantage := "an equally long history"
	for _, criterion := range criteriaFor(wanted) {
		byScore := map[int][]*Client{}
		highest := 0
		for _, c := range best {
			score, err := criterion.score(ctx, c)
			if err != nil && ctx.Err() == nil {
				k.Notef("warning: cannot check whether %s has %s: %v", c.Name, criterion.advantage, err)
			}
			byScore[score] = append(byScore[score], c)
			highest = max(highest, score)
		}
		if len(byScore) > 1 {
			advantage = criterion.advantage
		}
		best = byScore[highest]
		if len(best) == 1 {
			break
		}
	}
	var others []string
	for _, c := range found {
		if c != best[0] {
			others = append(others, "--prometheus "+c.Name)
		}
	}
	k.Notef("note: chose %s, which has %s. To use another server, specify %s", best[0].Name, advantage, strings.Join(others, " or "))
	return best[0]
}

// history returns the age in days of the oldest data, up to TrafficDays. It starts there, because a query without data is cheap.
func (c *Client) history(ctx context.Context, wanted Metrics) (int, error) {
	for days := TrafficDays; days > 1; days-- {
		count, err := c.count(ctx, wanted.present(c.selector, day), time.Duration(days-1)*day)
		if err != nil {
			return 0, err
		}
		if count > 0 {
			return days, nil
		}
	}
	return 1, nil
}

// has reports whether the server has the metrics. The long period is cheap if it has none.
func (c *Client) has(ctx context.Context, wanted Metrics) (bool, error) {
	for _, period := range []time.Duration{5 * time.Minute, 30 * day} {
		count, err := c.count(ctx, wanted.present(c.selector, period), 0)
		if err != nil {
			return false, fmt.Errorf("cannot query %s: %w", c.Name, err)
		}
		if count > 0 {
			return true, nil
		}
	}
	return false, nil
}

// count returns the number of series that an expression had some time ago, or 1 if that exceeds a limit of the server.
func (c *Client) count(ctx context.Context, expression string, age time.Duration) (int, error) {
	series, partial, err := c.query(ctx, "count("+expression+")", c.now.Add(-age))
	switch {
	case len(series) > 0:
		return max(int(series[0].Value), 1), nil
	case failureOf(err) == tooLarge:
		return 1, nil
	case partial != "":
		return 0, partialError(partial)
	}
	return 0, err
}
