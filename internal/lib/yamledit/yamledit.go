// Package yamledit changes values in YAML text, and keeps every other byte.
// Encoding a parsed document again would lose its blank lines, indentation and some comments.
package yamledit

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	yaml "go.yaml.in/yaml/v3"
)

// Document collects edits of one YAML document. Nodes always describe the original text.
// An edit also affects the aliases of its node, and rare syntax can defeat it, so callers must parse and check the result.
type Document struct {
	Root *yaml.Node

	text  string
	lines []int // the offset of each line
	edits []edit
}

type edit struct {
	start, end int
	text       string
}

// lineBreak matches what the parser counts as a line.
var lineBreak = regexp.MustCompile("\r\n|[\n\r\u0085\u2028\u2029]")

// Parse reads one document. It adds a missing final newline.
func Parse(text string) (*Document, error) {
	d := &Document{Root: &yaml.Node{}, text: strings.TrimSuffix(text, "\n") + "\n", lines: []int{0}}
	if err := yaml.Unmarshal([]byte(d.text), d.Root); err != nil {
		return nil, err
	}
	if len(d.Root.Content) > 0 {
		d.Root = d.Root.Content[0]
	}
	for _, match := range lineBreak.FindAllStringIndex(d.text, -1) {
		d.lines = append(d.lines, match[1])
	}
	return d, nil
}

// String returns the edited text.
func (d *Document) String() string {
	slices.SortStableFunc(d.edits, func(a, b edit) int { return cmp.Or(a.start-b.start, a.end-b.end) })
	var out strings.Builder
	copied := 0
	for _, e := range d.edits {
		out.WriteString(d.text[copied:max(copied, e.start)])
		out.WriteString(e.text)
		copied = max(copied, e.end)
	}
	return out.String() + d.text[copied:]
}

// Resolve returns the node that an alias refers to, or the node itself.
func Resolve(n *yaml.Node) *yaml.Node { return cmp.Or(n.Alias, n) }

// Field returns the value of a mapping's own key, or a zero node.
func Field(mapping *yaml.Node, key string) *yaml.Node {
	for pair := range slices.Chunk(Resolve(mapping).Content, 2) {
		if len(pair) == 2 && pair[0].Value == key {
			return pair[1]
		}
	}
	return &yaml.Node{}
}

func (d *Document) replace(start, end int, text string) {
	d.edits = append(d.edits, edit{start, end, text})
}

func (d *Document) insert(offset int, text string) { d.replace(offset, offset, text) }

// start returns the offset of a node, including its anchor and tag. The parser counts columns in characters.
func (d *Document) start(n *yaml.Node) int {
	offset := d.lines[min(n.Line, len(d.lines))-1]
	for range n.Column - 1 {
		_, size := utf8.DecodeRuneInString(d.text[offset:])
		offset += size
	}
	return offset
}

var (
	spaceAndComments = regexp.MustCompile(`^(\s|#.*)*`)
	anchorAndTag     = regexp.MustCompile(`^([&!][^\s,\[\]{}]*(\s|#.*)*)*`)
	flowToken        = regexp.MustCompile(`^((?s:"(\\.|[^"\\])*")|'(''|[^'])*'|:|[^\s,\[\]{}]+|.)?`)
)

func (d *Document) skip(pattern *regexp.Regexp, offset int) int {
	return offset + len(pattern.FindString(d.text[offset:]))
}

// content returns the offset after a node's anchor and tag.
func (d *Document) content(n *yaml.Node) int { return d.skip(anchorAndTag, d.start(n)) }

// end returns the offset after an alias, a quoted string, a single word or a flow collection.
func (d *Document) end(n *yaml.Node) int {
	depth := 0
	for offset := d.content(n); offset < len(d.text); offset = d.skip(spaceAndComments, offset) {
		switch d.text[offset] {
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		}
		offset = d.skip(flowToken, offset)
		if depth == 0 {
			return offset
		}
	}
	return len(d.text)
}

func (d *Document) lineStart(offset int) int { return strings.LastIndexByte(d.text[:offset], '\n') + 1 }

func (d *Document) nextLine(offset int) int {
	return offset + strings.IndexByte(d.text[offset:], '\n') + 1
}

// indentOf returns the spaces that reach the column of an offset.
func (d *Document) indentOf(offset int) string {
	return strings.Repeat(" ", offset-d.lineStart(offset))
}

// blockEnd returns the offset after a node's first line and the following lines that have the indentation.
func (d *Document) blockEnd(n *yaml.Node, indent string) int {
	end := d.nextLine(d.start(n))
	offset := end
	for line := range strings.Lines(d.text[end:]) {
		offset += len(line)
		switch content := strings.TrimSpace(line); {
		case content == "":
		case strings.HasPrefix(line, indent):
			end = offset
		case !strings.HasPrefix(content, "#"):
			return end
		}
	}
	return end
}

// beforeComments returns the start of the comment lines above an offset, or of its own line.
func (d *Document) beforeComments(offset int) int {
	offset = d.lineStart(offset)
	for offset > 0 && strings.HasPrefix(strings.TrimSpace(d.text[d.lineStart(offset-1):offset]), "#") {
		offset = d.lineStart(offset - 1)
	}
	return offset
}
