package envoycheck

import (
	"errors"
	"regexp"
	"strings"

	"github.com/yuin/gopher-lua/parse"
)

// luaJITNumber matches the literals that LuaJIT adds to Lua 5.1: 64-bit, imaginary, binary and hexadecimal floating-point numbers.
var luaJITNumber = regexp.MustCompile(`(?i)\b(0x[0-9a-f.]+(p[+-]?\d+)?|0b[01]+|\d+(\.\d+)?)(u?ll|i)?\b`)

var (
	// luaText matches comments and strings. Its group is a quoted string.
	luaText   = regexp.MustCompile(`(?s)(?:--)?\[\[.*?\]\]|--[^\n]*|("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')`)
	luaEscape = regexp.MustCompile(`(?s)\\.`)
)

// invalidEscape returns the first escape sequence that Lua 5.1 allows and LuaJIT does not, or "".
func invalidEscape(code string) string {
	if strings.Contains(code, "[=") { // a regular expression cannot find the end of such a string
		return ""
	}
	for _, match := range luaText.FindAllStringSubmatch(code, -1) {
		for _, escape := range luaEscape.FindAllString(match[1], -1) {
			if !strings.ContainsAny(escape[1:], "abfnrtuvxz0123456789\\\"'\r\n") {
				return escape
			}
		}
	}
	return ""
}

// checkLua returns a problem if a script has a syntax error. It does not run the script.
func checkLua(code string) *Problem {
	if strings.Contains(code, `\z`) { // LuaJIT continues the string on the next line
		return nil
	}
	_, err := parse.Parse(strings.NewReader(luaJITNumber.ReplaceAllString(code, "0")), "")
	var syntax *parse.Error
	switch {
	case err == nil && invalidEscape(code) != "":
		return problemf("", "the Lua script has the invalid escape sequence %s; Lua patterns escape with %%", invalidEscape(code))
	case !errors.As(err, &syntax):
		return nil
	case syntax.Pos.Line == parse.EOF:
		return problemf("", "the Lua script ends unexpectedly; an end or a closing quote may be missing")
	}
	return problemf("", "the Lua script has a syntax error in line %d", syntax.Pos.Line)
}
