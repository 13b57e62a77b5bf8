package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

// summary tells of all changes of a block in one line, with the fields that differ if
// they are the same everywhere.
func (b *block) summary() string {
	text := b.sums() + " for " + unseen.Reword(b.subjects(diffSubjects))
	alike := contentText(b.changes[0].Content)
	if slices.ContainsFunc(b.changes, func(c *result.Change) bool { return contentText(c.Content) != alike }) {
		return text
	}
	return text + unseen.Reword(alike)
}

// subjects names what the block's changes are of: services, else resources.
func (b *block) subjects(most int) string {
	var names, assumed []string
	resources := 0 // changes are sorted by service, so the names of resources come first
	for c := range b.all {
		if unseen.IsAnyService(c.Service, "") {
			assumed = append(assumed, c.Service)
			continue
		}
		name := cmp.Or(c.Service, c.Resource)
		if c.Type == "rds" && c.Service == "" && c.Part != nil {
			name = *c.Part
		}
		if name == "" {
			name = "name table"
		}
		if len(names) > 0 && names[len(names)-1] == name || slices.Contains(names[:resources], name) {
			continue
		}
		names = append(names, name)
		if c.Service == "" {
			resources = len(names)
		}
	}
	names = append(names, assumed...)
	text := strings.Join(names[:min(most, len(names))], ", ")
	if rest := len(names) - most; rest > 0 {
		text += fmt.Sprintf(" and %d more", rest)
	}
	return text
}

// sums counts the block's resources and parts by what they are.
func (b *block) sums() string {
	var order []string
	numbers := map[string]int{}
	for c := range b.all {
		one := noun(c)
		if numbers[one] == 0 {
			order = append(order, one)
		}
		numbers[one]++
	}
	texts := make([]string, 0, len(order))
	for _, one := range order {
		texts = append(texts, count(numbers[one], one, plural(one)))
	}
	return strings.Join(texts, ", ")
}

var nouns = map[string]string{
	"lds": "listener", "rds": "route configuration", "cds": "cluster", "eds": "endpoint list", "nds": "name table", "ecds": "extension config",
	"wds": "workload record", "wads": "ztunnel authorization",
}

func noun(c *result.Change) string {
	switch {
	case unseen.IsAnyService(c.Service, ""):
		return "assumed Service"
	case c.Type == "lds" && c.Part != nil:
		return "filter chain"
	case c.Type == "rds" && c.Part != nil:
		return "virtual host"
	case c.Type == "wds" && strings.Count(c.Resource, "/") == 1: // namespace/hostname
		return "service record"
	}
	return nouns[c.Type]
}

func plural(one string) string { return one + "s" }

// describe tells of one change in one line.
func describe(c *result.Change) string {
	if unseen.IsAnyService(c.Service, "") {
		return "configuration for " + unseen.Reword(c.Service)
	}
	if c.Assumed {
		return unseen.Reword(describeResource(c)) + " (assumed Service)"
	}
	return unseen.Reword(describeResource(c))
}

func describeResource(c *result.Change) string {
	text := noun(c) + " "
	switch {
	case c.Type == "nds":
		text = "name table"
	case c.Type == "eds":
		text = "endpoints " + c.Resource
	case c.Part != nil && c.Type == "lds":
		text += fmt.Sprintf("%q of listener %s", *c.Part, c.Resource)
	case c.Part != nil:
		text += *c.Part + " of route configuration " + c.Resource
	default:
		text += c.Resource
	}
	if c.Kind == result.Moved {
		if c.To == c.Resource {
			return text
		}
		return text + " -> " + c.To
	}
	var what []string
	for _, f := range c.Fields {
		what = append(what, fieldText(f, c))
	}
	if len(what) > 0 {
		text += ": " + strings.Join(what, "; ")
	}
	return text
}

// fieldText tells how one field of a part changed.
func fieldText(field string, c *result.Change) string {
	if field == "content" && len(c.Content) > 0 {
		return strings.TrimPrefix(contentText(c.Content), ": ")
	}
	if len(c.Before) != 1 || len(c.After) != 1 {
		return bytesChange(field, c)
	}
	x, y := &c.Before[0], &c.After[0]
	switch field {
	case "domains":
		return "domains " + setChange(x.Domains, y.Domains)
	case "to":
		return "destinations " + setChange(x.To, y.To)
	case "type":
		return fmt.Sprintf("type %s -> %s", x.Type, y.Type)
	case "rule":
		return ruleChange(ruleName(x), ruleName(y))
	case "endpoints":
		return fmt.Sprintf("%d -> %s", number(x.Endpoints), count(number(y.Endpoints), "endpoint", "endpoints"))
	case "hosts":
		return fmt.Sprintf("%d -> %d names", number(x.Hosts), number(y.Hosts))
	}
	return bytesChange(field, c)
}

func bytesChange(field string, c *result.Change) string {
	if c.MostBytes == 0 && c.LeastBytes == 0 {
		return field
	}
	return field + " " + span(c.LeastBytes, c.MostBytes, func(n int64) string { return signed(n) })
}

func setChange(before, after []string) string {
	var words []string
	for _, s := range before {
		if !slices.Contains(after, s) {
			words = append(words, "-"+s)
		}
	}
	for _, s := range after {
		if !slices.Contains(before, s) {
			words = append(words, "+"+s)
		}
	}
	return strings.Join(words, " ")
}

// ruleChange names the kind once where both sides are DestinationRules.
func ruleChange(before, after string) string {
	const kind = "DestinationRule "
	x, y := strings.TrimPrefix(before, kind), strings.TrimPrefix(after, kind)
	if (x != before || x == noRule) && (y != after || y == noRule) {
		return kind + x + " -> " + y
	}
	return before + " -> " + after
}

func number(n *int) int {
	if n == nil {
		return 0
	}
	return *n
}

// signed shows a difference of bytes.
func signed(n int64) string {
	switch {
	case n > 0:
		return "+" + bytesText(n)
	case n < 0:
		return "-" + bytesText(-n)
	}
	return "0 B"
}

// span shows two ends, once where they are equal.
func span[T comparable](least, most T, show func(T) string) string {
	if show(least) == show(most) {
		return show(least)
	}
	return show(least) + " to " + show(most)
}

// percent formats a change with its sign, and with enough decimals to distinguish it from zero.
func percent(p float64) string {
	if p == 0 {
		return "0%"
	}
	decimals := max(1, int(math.Ceil(-math.Log10(2*math.Abs(p)))))
	return fmt.Sprintf("%+.*f%%", decimals, p)
}
