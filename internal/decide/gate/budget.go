package gate

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Ceiling returns the bytes that a size> condition allows. ok is false for any other condition.
func (c Condition) Ceiling() (bytes int64, ok bool) {
	if c.limit == nil || !c.limit.isCeiling {
		return 0, false
	}
	return int64(c.limit.amount), true
}

// LowestCeiling returns the strictest size> condition. ok is false if there is none.
func LowestCeiling(conditions []Condition) (lowest Condition, ok bool) {
	for _, c := range conditions {
		if _, isCeiling := c.Ceiling(); isCeiling && (!ok || c.limit.amount < lowest.limit.amount) {
			lowest = c
			ok = true
		}
	}
	return lowest, ok
}

// String returns the condition as the user wrote it.
func (c Condition) String() string { return c.text }

// headroom is the factor by which a suggested limit exceeds the proxies that it is for.
const headroom = 1.1

// RaisedFor returns a size> condition in the same unit, at a round figure about a tenth above a size.
func (c Condition) RaisedFor(bytes int64) string {
	suffix := ""
	amount := headroom * float64(bytes)
	for _, unit := range limitUnits {
		if strings.HasSuffix(c.text, unit.suffix) {
			suffix = unit.suffix
			amount /= unit.bytes
			break
		}
	}
	exponent := int(math.Floor(math.Log10(amount))) - 2
	digits := amount / math.Pow10(exponent) // from 100 to 1000
	step := 10.0
	if digits < 200 { // so that rounding never takes more than a quarter of the headroom
		step = 5
	}
	rounded := math.Round(digits/step) * step
	if exponent < 0 { // negative powers of ten are inexact
		rounded /= math.Pow10(-exponent)
	} else {
		rounded *= math.Pow10(exponent)
	}
	return "size>" + strconv.FormatFloat(rounded, 'f', -1, 64) + suffix
}

// negligibleGrowth is the growth, in bytes, for which a report does not show the budget. A longer timeout or label adds a few bytes.
// A pod's endpoint with its metadata, a listener, a route and a cluster each add more.
const negligibleGrowth = 64

// BudgetOf compares the largest proxy with the lowest ceiling. It returns nil if there is none, or if the change enlarges no proxy.
func BudgetOf(d *result.Diff, head *result.Audit, conditions []Condition) *result.Budget {
	c, ok := LowestCeiling(conditions)
	if !ok || d.Proven() != d {
		return nil
	}
	sizes := slices.Concat(c.limit.existingProxies(d), c.limit.newProxies(d))
	enlarges := func(o result.Overrun) bool {
		return o.Bytes.Delta() > negligibleGrowth || c.limit.isExceededBy(&o)
	}
	if !slices.ContainsFunc(sizes, enlarges) {
		return nil
	}
	largest := slices.MaxFunc(sizes, func(a, b result.Overrun) int { return cmp.Compare(a.Bytes.Head, b.Bytes.Head) })
	budget := &result.Budget{Condition: c.text, Limit: int64(c.limit.amount), Bytes: largest.Bytes.Head}
	if largest.AssumedFor == "" {
		budget.Workload = largest.Workload
	}
	bytesOf := map[string]int64{}
	for i := range head.Groups {
		bytesOf[head.Groups[i].ID] = head.Groups[i].Bytes.Total
	}
	var proxies []int64
	for i := range head.Proxies { // the largest one might be unchanged
		p := &head.Proxies[i]
		if p.AssumedFor != "" || p.AssumedGateway {
			continue
		}
		proxies = append(proxies, bytesOf[p.Group])
		if bytesOf[p.Group] > budget.Bytes {
			budget.Bytes = bytesOf[p.Group]
			_, name, _ := strings.Cut(p.Workload, "/")
			budget.Workload = p.Namespace + "/" + result.InCluster(cmp.Or(name, p.Name), p.Cluster)
		}
	}
	if budget.Bytes > budget.Limit {
		budget.NextStep = c.limit.ceilingFor(budget.Bytes)
	}
	if isWholeMesh := len(head.Proxies) >= head.Mesh.Proxies; isWholeMesh {
		budget.SuggestedCondition = c.suggestedFor(proxies)
	}
	return budget
}

// suggestedFor returns a higher limit if most of the sizes exceed this one, and otherwise "".
// It ignores the sizes above twice the median, because a limit that suits those would not restrain the others.
func (c Condition) suggestedFor(sizes []int64) string {
	if len(sizes) == 0 {
		return ""
	}
	slices.Sort(sizes)
	median := sizes[(len(sizes)-1)/2]
	if float64(median) <= c.limit.amount {
		return ""
	}
	ordinary, _ := slices.BinarySearch(sizes, 2*median+1)
	return c.RaisedFor(sizes[ordinary-1])
}

// isBelowAcceptedCeiling reports whether an acceptance file raises this limit enough for a size.
func (l *limit) isBelowAcceptedCeiling(d *result.Diff, size result.Growth) bool {
	return l.isCeiling && d.Budget != nil && size.Head <= d.Budget.AcceptedLimit
}
