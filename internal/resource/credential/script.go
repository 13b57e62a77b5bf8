package credential

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
)

// This file masks Lua scripts and CEL expressions. It edits only the inside of strings and comments, so the code stays valid.

var (
	luaCode = textscan.MustCompile(`\bfunction(\s+[\w.:]+)?\s*\(|(?m)^\s*local \w+`)
	// scriptToken has a group for the text of each form of comment, and then for that of each form of string.
	scriptToken = regexp.MustCompile(`(?s)--\[\[(.*?)\]\]|--\[=+\[(.*?)\]=+\]|--([^\n]*)|` +
		`\[\[(.*?)\]\]|\[=+\[(.*?)\]=+\]|"((?:[^"\\\n]|\\.)*)"|'((?:[^'\\\n]|\\.)*)'|\w+|[=~!]=|\.\.|&&|\|\||\S`)
	headerName = regexp.MustCompile(`^[A-Za-z][A-Za-z_-]*$`)

	// accessors take the name of a header or variable as their first argument.
	accessors   = strings.Fields(`get getAtIndex getNumValues add replace remove getenv`)
	clauseEnds  = strings.Fields(`local if then else elseif and end do return function while for ; && ||`)
	comparisons = strings.Fields(`== ~= !=`)
	// A line that ends or starts with one of the joiners belongs to the same statement as its neighbor.
	joiners = strings.Fields(`= == ~= != .. or , ( {`)
	// A string after one of the valueStarts is the complete value of the names in its clause.
	valueStarts = strings.Fields(`= == ~= != or , { [`)
)

// commentGroups is the number of scriptToken's groups that are comments.
const commentGroups = 3

// token is a word, operator, string or comment. For the last two, code is empty, and the range excludes the delimiters.
type token struct {
	code                string
	start, end          int
	isString, isNewLine bool
}

// tokenize returns the comments separately.
func tokenize(script string) (tokens, comments []token) {
	done := 0
	for _, at := range scriptToken.FindAllStringSubmatchIndex(script, -1) {
		t := token{start: at[0], end: at[1], isNewLine: strings.Contains(script[done:at[0]], "\n")}
		found := slices.IndexFunc(at[2:], func(offset int) bool { return offset >= 0 })
		if found < 0 {
			t.code = script[t.start:t.end]
		} else {
			t.start, t.end, t.isString = at[2+found], at[3+found], found/2 >= commentGroups
		}
		if t.code == "" && !t.isString {
			comments = append(comments, t)
			continue
		}
		tokens, done = append(tokens, t), at[1]
	}
	return tokens, comments
}

// clause is an assignment, comparison, argument or table entry. The names in it decide about its strings.
type clause struct {
	level  level
	target string // the variable that it assigns
	values []int  // indexes of tokens
	// hasList is set for CEL's `name in [a, b]`, whose commas do not end the clause.
	hasList bool
}

// scriptReader finds the level of each string in a script.
type scriptReader struct {
	script    string
	tokens    []token
	levels    map[int]level    // by token; it omits the strings that are names
	variables map[string]level // of those that were assigned a credential
	tables    []level          // of the enclosing tables
	clause    clause
}

// script masks the strings and comments of a script or expression.
func (m *Masker) script(script string) string {
	tokens, comments := tokenize(script)
	r := scriptReader{
		script: script, tokens: tokens, levels: map[int]level{}, variables: map[string]level{}, tables: []level{unnamed},
		clause: clause{level: unnamed},
	}
	for i := range tokens {
		r.read(i)
	}
	r.endClause()
	masked := []byte(script) // a mask has the length of its credential
	for _, t := range comments {
		copy(masked[t.start:t.end], m.prose(script[t.start:t.end]))
	}
	for i, l := range r.levels {
		text := m.prose(r.text(i))
		if !strings.Contains(text, "\n") || l == certain && !HasMask(text) {
			text = m.value(text, l)
		}
		if strings.HasPrefix(text, "/") {
			text = m.segments(text)
		}
		copy(masked[tokens[i].start:tokens[i].end], text)
	}
	return string(masked)
}

func (r *scriptReader) text(i int) string { return r.script[r.tokens[i].start:r.tokens[i].end] }

// code is empty for a string, and outside the script.
func (r *scriptReader) code(i int) string {
	if i < 0 || i >= len(r.tokens) {
		return ""
	}
	return r.tokens[i].code
}

func (r *scriptReader) read(i int) {
	t := r.tokens[i]
	if t.isNewLine && !slices.Contains(joiners, r.code(i-1)) && !slices.Contains(joiners, t.code) {
		r.endClause()
	}
	switch {
	case t.isString:
		r.readString(i)
	case t.code == "[" && r.code(i-1) == "in":
		r.clause.hasList = true
	case t.code == "{":
		r.tables = append(r.tables, r.clause.level)
		r.endClause()
	case t.code == "}":
		r.tables = r.tables[:max(1, len(r.tables)-1)]
		r.endClause()
	case t.code == "," && !r.isName(i-1) && !r.clause.hasList, slices.Contains(clauseEnds, t.code):
		r.endClause()
	case r.code(i+1) == "=" && t.code != "]":
		r.clause.target = t.code
		r.readName(levelOf(t.code), true)
	default:
		r.readName(max(levelOf(t.code), r.variables[t.code]), false)
	}
}

func (r *scriptReader) readString(i int) {
	if r.isName(i) {
		r.readName(headerLevel(r.text(i)), r.code(i+2) == "=")
		return
	}
	r.clause.values = append(r.clause.values, i)
	if slices.Contains(authSchemes, strings.ToLower(strings.TrimSpace(r.text(i)))) {
		r.readName(possible, false)
	}
}

// readName raises the clause's level. A key such as content_type instead overrides the level of its table.
func (r *scriptReader) readName(l level, isKey bool) {
	r.clause.level = max(r.clause.level, l)
	if isKey && l < unnamed {
		r.clause.level = unnamed
	}
}

// isName reports a string that names a header or field. The analysis reads the names of the headers that a script changes.
func (r *scriptReader) isName(i int) bool {
	if i < 0 || !r.tokens[i].isString {
		return false
	}
	before, after := r.code(i-1), r.code(i+1)
	isWord := headerName.MatchString(strings.TrimPrefix(r.text(i), ":")) && !isRandom(r.text(i))
	if before == "(" {
		return slices.Contains(accessors, r.code(i-2)) && !isRandom(r.text(i)) || isWord && after == "," && headerLevel(r.text(i)) > unnamed
	}
	isMember := r.code(i-2) == "in" || r.code(i+2) == "=" && r.code(i+3) == "true"
	return before == "[" && after == "]" && isWord && !isMember
}

func (r *scriptReader) endClause() {
	for _, i := range r.clause.values {
		isValue := slices.Contains(valueStarts, r.code(i-1)) && r.code(i+1) != ".." || slices.Contains(comparisons, r.code(i+1))
		r.levels[i] = r.clause.level
		if !isValue { // such as a part of a log message
			r.levels[i] = min(r.clause.level, possible)
		}
	}
	if r.clause.target != "" {
		r.variables[r.clause.target] = r.clause.level
	}
	r.clause = clause{level: r.tables[len(r.tables)-1]}
}
