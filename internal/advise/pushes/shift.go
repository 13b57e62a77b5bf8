package pushes

import (
	"cmp"
	"maps"
	"math"
	"slices"
)

// Shift is the change of a cause's rate from the earlier period to the recent one.
type Shift struct {
	Name     string
	From, To float64 // per minute

	load          float64 // the change of Cause.load
	isConnections bool
}

// LargestShift returns the cause that best explains why the periods differ, or nil.
func (r *Report) LargestShift() *Shift {
	if r.Earlier == nil {
		return nil
	}
	shifts := map[string]*Shift{}
	var allConnections float64
	add := func(c *Cause, sign float64) *Shift {
		if shifts[c.Name] == nil {
			shifts[c.Name] = &Shift{Name: c.Name, isConnections: c.Connections != nil}
		}
		shifts[c.Name].load += sign * c.load
		if c.Connections != nil {
			allConnections += sign * c.load
		}
		return shifts[c.Name]
	}
	for i, c := range r.Earlier.Causes {
		add(&r.Earlier.Causes[i], -1).From += c.PerMinute
	}
	for i, c := range r.Recent.Causes {
		add(&r.Recent.Causes[i], 1).To += c.PerMinute
	}
	if len(shifts) == 0 {
		return nil
	}
	size := func(s *Shift) float64 {
		if s.isConnections { // each period groups and names its connections separately
			return min(math.Abs(s.load), math.Abs(allConnections))
		}
		return math.Abs(s.load)
	}
	return slices.MaxFunc(slices.Collect(maps.Values(shifts)), func(a, b *Shift) int {
		return cmp.Or(cmp.Compare(size(a), size(b)), cmp.Compare(b.Name, a.Name))
	})
}
