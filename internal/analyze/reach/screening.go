package reach

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/shared/background"
)

// A helper fills its own caches, which costs about as much as comparing 100 destinations.
const (
	maxHelpers            = 3
	destinationsPerHelper = 200
)

// Screening a group that has differences is wasted. A client with so many of them in a row is assumed to have them everywhere.
const maxKeptInRow = 20

// screening shares the search between cores. A Network is not safe for concurrent use, so each helper has a copy of the comparison.
// A helper only removes the groups of clients that have nothing to report. The caller's goroutine traces the remaining groups
// in order, so the result does not depend on timing.
type screening struct {
	own          *Comparison
	clients      []*Client // and destinations: as they were at the start, because the search appends to both
	destinations []*Destination
	claimed      atomic.Int64         // the number of destinations that some goroutine has started
	results      []chan *listedGroups // by destination; nil means that the caller must do the work
	helpers      []func() *Comparison // each waits for a helper, and returns nil if it never started
}

// startScreening starts helpers on the spare cores. It returns nil if the comparison is too small for that.
func (c *Comparison) startScreening(ctx context.Context) *screening {
	count := min(runtime.GOMAXPROCS(0)-1, maxHelpers, len(c.destinations)/destinationsPerHelper)
	if count == 0 || c.options.CopyNetworks == nil {
		return nil
	}
	s := newScreening(c)
	for i := range count {
		networks := c.options.CopyNetworks()
		s.helpers = append(s.helpers, background.Start(func() *Comparison {
			if len(s.destinations)-int(s.claimed.Load()) < (i+1)*destinationsPerHelper { // a core became spare too late
				return nil
			}
			return s.help(ctx, networks)
		}))
	}
	return s
}

func newScreening(c *Comparison) *screening {
	s := &screening{own: c, clients: c.Clients, destinations: c.destinations, results: make([]chan *listedGroups, len(c.destinations))}
	for i := range s.results {
		s.results[i] = make(chan *listedGroups, 1)
	}
	return s
}

func (s *screening) claim() int { return int(s.claimed.Add(1)) - 1 }

// help screens destinations until none is left.
func (s *screening) help(ctx context.Context, networks [2]*dataplane.Network) *Comparison {
	helper := s.own.copyTo(networks, s.clients)
	for i := s.claim(); i < len(s.destinations); i = s.claim() {
		s.screen(ctx, helper, i)
	}
	return helper
}

// copyTo returns a comparison of copies of the networks that can group and trace the listed clients. It shares the immutable indexes.
func (c *Comparison) copyTo(networks [2]*dataplane.Network, clients []*Client) *Comparison {
	copied := newComparison(networks[Base], networks[Head], c.options)
	for _, client := range clients {
		client = new(*client)
		for side, pod := range client.Pods {
			if pod != nil {
				client.Pods[side] = networks[side].Pod(pod.Source())
			}
		}
		copied.addClient(client)
	}
	copied.anonymous, copied.grouper = c.anonymous, c.grouper.grouperFor(copied) // anonymous clients have no pods
	return copied
}

// screen sends the result for one destination, even if it panics.
func (s *screening) screen(ctx context.Context, c *Comparison, i int) {
	var result *listedGroups
	defer func() { s.results[i] <- result }()
	d := s.destinations[i]
	if d.client != nil || ctx.Err() != nil {
		return
	}
	if found, err := c.grouper.groupListed(d); err == nil { // the caller will find the same error
		found.groups = slices.DeleteFunc(found.groups, func(g group) bool {
			client := g.clients.First()
			if c.keptInRow[client]++; c.keptInRow[client] <= maxKeptInRow && c.reportsNothing(ctx, d, g) {
				c.keptInRow[client] = 0
			}
			return c.keptInRow[client] == 0
		})
		result = found
	}
}

// reportsNothing reports whether comparing a group adds no difference, gap or destination.
func (c *Comparison) reportsNothing(ctx context.Context, d *Destination, g group) bool {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	trial := *c
	trial.Gaps, trial.gaps, trial.destinations = nil, map[Gap]bool{}, nil
	err := trial.compare(ctx, new(*d), g, func(*Difference) { stop() })
	return err == nil && ctx.Err() == nil && len(trial.Gaps)+len(trial.destinations) == 0
}

// result returns the groups of clients that remain to be traced to a destination. It returns nil for an unscreened destination.
// Destinations must be requested in order. While a helper has the destination, result screens later ones.
func (s *screening) result(ctx context.Context, i int) *listedGroups {
	if s == nil || i >= len(s.destinations) {
		return nil
	}
	for len(s.results[i]) == 0 {
		next := s.claim()
		if next == i {
			return nil
		} else if next >= len(s.destinations) {
			break
		}
		s.screen(ctx, s.own, next)
	}
	return <-s.results[i]
}

// finish stops the helpers, and keeps those that did some of the work.
func (s *screening) finish() {
	if s == nil {
		return
	}
	s.claimed.Store(int64(len(s.destinations)))
	for _, wait := range s.helpers {
		if helper := wait(); helper != nil {
			s.own.helpers = append(s.own.helpers, helper)
		}
	}
}
