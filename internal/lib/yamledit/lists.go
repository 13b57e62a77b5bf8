package yamledit

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	yaml "go.yaml.in/yaml/v3"
)

// Item is a string without spaces. Its comment has one line, and is omitted in a flow list.
type Item struct{ Value, Comment string }

// plainPath matches strings that no YAML version reads as a number or a Boolean.
var plainPath = regexp.MustCompile(`^[\w.~][\w.-]*/[\w.*-]+$`)

func (i Item) quoted(style yaml.Style) string {
	switch {
	case style&yaml.DoubleQuotedStyle != 0:
		return strconv.Quote(i.Value)
	case style&yaml.SingleQuotedStyle == 0 && plainPath.MatchString(i.Value):
		return i.Value
	}
	return "'" + strings.ReplaceAll(i.Value, "'", "''") + "'"
}

func blockItems(items []Item, indent string, style yaml.Style) string {
	var text strings.Builder
	for _, item := range items {
		text.WriteString(indent + "- " + item.quoted(style))
		if item.Comment != "" {
			text.WriteString(" # " + item.Comment)
		}
		text.WriteString("\n")
	}
	return text.String()
}

func flowItems(items []Item, separator string, style yaml.Style) string {
	var values []string
	for _, item := range items {
		values = append(values, item.quoted(style))
	}
	return strings.Join(values, separator)
}

// jsonList is valid in both YAML and JSON files.
func jsonList(items []Item) string { return "[" + flowItems(items, ", ", yaml.DoubleQuotedStyle) + "]" }

func isFlow(n *yaml.Node) bool { return n.Style&yaml.FlowStyle != 0 }

// SetList adds and removes strings until a list has the wanted ones, of which there must be at least one.
// The others keep their order, and all comments stay. An alias of a different list is replaced.
func (d *Document) SetList(list *yaml.Node, wanted []Item) {
	present := Resolve(list).Content
	added := slices.DeleteFunc(slices.Clone(wanted), func(item Item) bool {
		return slices.ContainsFunc(present, func(n *yaml.Node) bool { return Resolve(n).Value == item.Value })
	})
	removed := slices.DeleteFunc(slices.Clone(present), func(n *yaml.Node) bool {
		return slices.ContainsFunc(wanted, func(item Item) bool { return Resolve(n).Value == item.Value })
	})
	switch {
	case len(added)+len(removed) == 0, Resolve(list).Kind != yaml.SequenceNode:
	case len(list.Content) == 0:
		d.replace(d.content(list), d.end(list), jsonList(wanted))
	case isFlow(list):
		d.editFlowList(list, added, removed)
	default:
		d.editBlockList(list, added, removed)
	}
}

// quoting returns the style for new items. Single quotes that a value requires show no preference.
func quoting(list *yaml.Node) yaml.Style {
	last := Resolve(list.Content[len(list.Content)-1])
	if plainPath.MatchString(last.Value) {
		return last.Style
	}
	return last.Style & yaml.DoubleQuotedStyle
}

// editBlockList keeps a sorted list sorted.
func (d *Document) editBlockList(list *yaml.Node, added []Item, removed []*yaml.Node) {
	indent := d.indentOf(d.content(list))
	for _, item := range added {
		offset := d.beforeComments(d.content(list))
		for _, n := range slices.Backward(list.Content) {
			if Resolve(n).Value < item.Value {
				offset = d.blockEnd(n, indent+" ")
				break
			}
		}
		d.insert(offset, blockItems([]Item{item}, indent, quoting(list)))
	}
	for _, n := range removed {
		end := d.end(n)
		comment := strings.TrimSpace(d.text[end:d.nextLine(end)])
		if comment != "" {
			comment = indent + "# replaced: " + Resolve(n).Value + " " + comment + "\n"
		}
		d.replace(d.lineStart(d.start(n)), d.nextLine(end), comment)
	}
}

var spaces = regexp.MustCompile(`^ *`)

// editFlowList adds items at the start, where they cannot separate another item from its comment.
func (d *Document) editFlowList(list *yaml.Node, added []Item, removed []*yaml.Node) {
	lastKept := -1
	for i, n := range list.Content {
		if !slices.Contains(removed, n) {
			lastKept = i
		}
	}
	for i, n := range list.Content {
		isRemoved := slices.Contains(removed, n)
		if isRemoved {
			d.replace(d.start(n), d.end(n), "")
		}
		becomesLast := i == lastKept && i < len(list.Content)-1
		comma := d.skip(spaceAndComments, d.end(n))
		if (isRemoved || becomesLast) && strings.HasPrefix(d.text[comma:], ",") {
			end := d.skip(spaces, comma+1)
			if d.text[end] == '#' { // a comment needs its space
				end = comma + 1
			}
			d.replace(comma, end, "")
		}
	}
	first := d.start(list.Content[0])
	indent := d.indentOf(first)
	startsLine := d.text[d.lineStart(first):first] == indent
	separator := ", "
	if startsLine {
		separator = ",\n" + indent
	}
	switch text := flowItems(added, separator, quoting(list)); {
	case len(added) == 0:
	case lastKept < 0:
		d.insert(first, text)
	case startsLine:
		d.insert(d.beforeComments(first), indent+text+",\n")
	default:
		d.insert(first, text+separator)
	}
}

// Append adds the element {key: items} to the list in a mapping's field. It creates a missing list.
func (d *Document) Append(mapping *yaml.Node, field, key string, items []Item) {
	flow := "{" + strconv.Quote(key) + ": " + jsonList(items) + "}"
	block := func(indent string) string { return indent + "- " + key + ":\n" + blockItems(items, indent+"  ", 0) }
	switch list := Field(mapping, field); {
	case mapping.Kind != yaml.MappingNode:
	case len(list.Content) > 0 && isFlow(list):
		d.insert(d.end(list.Content[len(list.Content)-1]), ", "+flow)
	case len(list.Content) > 0:
		indent := d.indentOf(d.content(list))
		d.insert(d.blockEnd(list.Content[len(list.Content)-1], indent+" "), block(indent))
	case list.Kind == yaml.ScalarNode && list.Value == "":
		d.insert(d.start(list), " ["+flow+"]")
	case !list.IsZero():
		d.replace(d.content(list), d.end(list), "["+flow+"]")
	case isFlow(mapping):
		text := strconv.Quote(field) + ": [" + flow + "]"
		if len(mapping.Content) > 0 {
			text += ", "
		}
		d.insert(d.content(mapping)+1, text)
	default:
		first := d.start(mapping.Content[0])
		d.insert(d.beforeComments(first), d.indentOf(first)+field+":\n"+block(d.indentOf(first)))
	}
}
