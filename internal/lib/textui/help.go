package textui

import (
	"regexp"
	"strings"
)

// listEntry matches a bullet, or an indented term that two or more spaces separate from its description.
var listEntry = regexp.MustCompile(`^(-|\d\.| +\S.*? +) (\S.*)$`)

// Prose rewraps help text. Unindented lines form paragraphs. A list entry continues on the lines
// that are aligned with its description. Other indented lines are code and are not wrapped.
func (p *Printer) Prose(text string) {
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		marker, line, column := "", lines[i], 0
		switch entry := listEntry.FindStringSubmatch(line); {
		case line == "":
			p.Blank()
			continue
		case entry != nil:
			marker, line, column = entry[1], entry[2], Width(entry[1])+1
		case indentOf(line) > 0:
			p.Code(line)
			continue
		}
		for ; i+1 < len(lines) && lines[i+1] != "" && indentOf(lines[i+1]) == column && !listEntry.MatchString(lines[i+1]); i++ {
			line += " " + lines[i+1][column:]
		}
		p.wrap(Plain, marker, line, column)
	}
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// shellWord matches an argument with its quoted parts, or a flag together with its value.
var shellWord = regexp.MustCompile(`(?:-[\w-]+ \b)?(?:\\.|'[^']*'|"[^"]*"|\S)+`)

// Shell writes commands and comments. Long commands continue after a backslash, so they can be pasted.
func (p *Printer) Shell(script string) {
	for line := range strings.SplitSeq(script, "\n") {
		indented := p.indentBy(indentOf(line))
		switch line = strings.TrimSpace(line); {
		case line == "":
			p.Blank()
		case strings.HasPrefix(line, "# "):
			prefix := indented.margin + "# "
			for _, comment := range Wrap(prefix, prefix, Clean(line[2:]), p.width) {
				p.line(Plain, "", comment)
			}
		default:
			indented.command(line)
		}
	}
}

func (p *Printer) command(command string) {
	if p.width == 0 || Width(p.margin+command) <= p.width {
		p.Code(command)
		return
	}
	const continuation = ` \`
	words := shellWord.FindAllString(command, -1)
	line := words[0]
	for _, word := range words[1:] {
		if word != `\` && Width(p.margin+line+" "+word+continuation) > p.width {
			p.Code(line + continuation)
			line = " "
		}
		line += " " + word
	}
	p.Code(line)
}
