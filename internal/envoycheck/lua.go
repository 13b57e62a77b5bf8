package envoycheck

import (
	"errors"
	"regexp"
	"strings"

	"github.com/yuin/gopher-lua/parse"
)

// luaJITNumber matches the literals that LuaJIT adds to Lua 5.1: 64-bit, imaginary, binary and hexadecimal floating-point numbers.
var luaJITNumber = regexp.MustCompile(`(?i)\b(0x[0-9a-f.]+(p[+-]?\d+)?|0b[01]+|\d+(\.\d+)?)(u?ll|i)?\b`)

// checkLua returns a problem if a script has a syntax error. It does not run the script.
func checkLua(code string) *Problem {
	if strings.Contains(code, `\z`) { // LuaJIT continues the string on the next line
		return nil
	}
	_, err := parse.Parse(strings.NewReader(luaJITNumber.ReplaceAllString(code, "0")), "")
	var syntax *parse.Error
	switch {
	case !errors.As(err, &syntax):
		return nil
	case syntax.Pos.Line == parse.EOF:
		return problemf("", "the Lua script ends unexpectedly; an end or a closing quote may be missing")
	}
	return problemf("", "the Lua script has a syntax error in line %d", syntax.Pos.Line)
}
