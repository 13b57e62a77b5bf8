package podtext

import (
	"slices"
	"strings"
)

// fileLine is what the rest of a configuration file shows about the value on one line.
type fileLine struct {
	port       int  // of a host, from another key of the same mapping or section
	isInLinks  bool // an enclosing key, such as "links" or "docs", shows that a URL is for a browser
	isUpstream bool // the line is nginx's proxy_pass directive
	section    int  // see block
}

// block is a mapping of a YAML or JSON file, or a section of an INI, TOML or properties file.
type block struct {
	id, indent int
	isNamed    bool // false at the top level, where "port" is the application's own
	isLinks    bool
	section    int // a checksum of the enclosing keys
}

// blockKey is a key in one block, without its suffix "host" or "port".
type blockKey struct {
	block  int
	prefix string
}

// describeLines reads the structure of a file in lower case from its indentation. It ignores flow mappings and commands,
// whose settings pairedPorts reads.
func describeLines(text string) []fileLine {
	lines := make([]fileLine, strings.Count(text, "\n")+1)
	hosts, ports := map[int]blockKey{}, map[blockKey]int{}
	var blocks blockStack
	number := -1
	for line := range strings.Lines(text) {
		number++
		key, value, in := blocks.enter(line, number)
		if key == "" {
			continue
		}
		lines[number] = fileLine{isInLinks: in.isLinks, isUpstream: key == "proxy_pass", section: in.section}
		if prefix, isHost := cutHostSuffix(key); isHost && (prefix != "" || in.isNamed) {
			hosts[number] = blockKey{in.id, prefix}
		}
		if prefix, isPort := strings.CutSuffix(key, "port"); isPort {
			addPort(ports, blockKey{in.id, prefix}, parsePort(value))
		}
	}
	for number, key := range hosts {
		lines[number].port = ports[key]
	}
	return lines
}

func cutHostSuffix(setting string) (prefix string, isHost bool) {
	return strings.CutSuffix(strings.TrimSuffix(setting, "name"), "host")
}

// blockStack has the blocks that enclose a line, from the outermost to the innermost.
type blockStack struct {
	open    []block
	lastKey string
}

// enter returns the key and value of a line, and its block. The key is empty for a blank line, a comment or a section header.
func (s *blockStack) enter(line string, number int) (key, value string, in block) {
	content := strings.TrimSpace(line)
	indent := len(line) - len(strings.TrimLeft(line, " \t"))
	isSection := len(content) > 2 && content[0] == '[' && strings.HasSuffix(content, "]")
	switch {
	case content == "" || content[0] == '#' || content[0] == ';':
		return "", "", in
	case isSection, content == "---":
		s.open = []block{{id: number, indent: indent, isNamed: isSection, isLinks: namesLinks(content), section: checksum(0, content)}}
		return "", "", in
	}
	s.open = slices.DeleteFunc(s.open, func(b block) bool { return b.indent > indent })
	if item, isItem := strings.CutPrefix(content, "- "); isItem {
		s.push(number, indent)
		content = strings.TrimLeft(item, " ")
		indent += len(item) - len(content) + len("- ")
	}
	s.push(number, indent)
	key, value = cutKey(content)
	if key != "" {
		s.lastKey = key
	}
	in = s.open[len(s.open)-1]
	return key, value, in
}

// push opens a block, unless the innermost one has the same indentation.
func (s *blockStack) push(number, indent int) {
	if len(s.open) == 0 {
		s.open = []block{{id: number, indent: indent}}
		s.lastKey = ""
	} else if parent := s.open[len(s.open)-1]; parent.indent < indent {
		s.open = append(s.open, block{
			id: number, indent: indent, isNamed: s.lastKey != "", isLinks: parent.isLinks || namesLinks(s.lastKey),
			section: checksum(parent.section, s.lastKey),
		})
	}
}

func namesLinks(key string) bool {
	return strings.Contains(key, "links") || namesLink(strings.Trim(key, "[]"))
}

// cutKey splits "key: value", "key = value" and "key value". The key is empty for an option or a lone bracket.
func cutKey(content string) (key, value string) {
	content = strings.TrimPrefix(content, "export ")
	end := strings.IndexAny(content, ":= \t")
	if end <= 0 || strings.ContainsRune("-{}[]", rune(content[0])) {
		return "", ""
	}
	value, _, _ = strings.Cut(content[end:], "#")
	return strings.Trim(content[:end], `"'`), strings.Trim(value, ":= \t\"',;")
}
