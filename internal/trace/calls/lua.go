package calls

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// The methods and functions that only read, compute or log. body is missing, because buffering rejects large requests.
var (
	luaMethods = strings.Fields(`headers get getAtIndex getNumValues metadata streamInfo dynamicMetadata protocol connection ssl
		downstreamRemoteAddress downstreamDirectRemoteAddress downstreamLocalAddress requestedServerName routeName timestamp timestampString
		base64Escape logTrace logDebug logInfo logWarn logErr logCritical find format gmatch gsub len lower match sub upper`)
	luaFunctions = strings.Fields(`tostring tonumber type pairs ipairs os.time os.date os.clock os.getenv math.floor math.random
		string.find string.format string.gmatch string.gsub string.len string.lower string.match string.sub string.upper`)
)

// readLua reports whether a script only logs, and changes headers with constant names. An error in a handler does not stop the request.
// An error outside a function makes Envoy reject the script, so only constants are allowed there.
func (h *HarmlessFilter) readLua(code string) bool {
	script, err := parse.Parse(strings.NewReader(code), "")
	return err == nil && allSatisfy(script, func(s ast.Stmt) bool {
		switch s := s.(type) {
		case *ast.FuncDefStmt:
			name, isGlobal := s.Name.Func.(*ast.IdentExpr)
			return isGlobal && allSatisfy(s.Func.Stmts, luaHandler{h, name.Value != "envoy_on_response"}.statement)
		case *ast.LocalAssignStmt:
			return allSatisfy(s.Exprs, isLuaConstant)
		}
		return false
	})
}

func isLuaConstant(e ast.Expr) bool {
	_, constant := e.(ast.ConstExpr)
	return constant
}

// luaHandler checks the body of a function. Its methods return false for any construct that is not known to be harmless.
type luaHandler struct {
	filter    *HarmlessFilter
	ofRequest bool
}

func (l luaHandler) statement(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.LocalAssignStmt:
		return l.all(s.Exprs...)
	case *ast.AssignStmt:
		return l.all(s.Lhs...) && l.all(s.Rhs...)
	case *ast.FuncCallStmt:
		return l.all(s.Expr)
	case *ast.ReturnStmt:
		return l.all(s.Exprs...)
	case *ast.IfStmt:
		return l.all(s.Condition) && allSatisfy(s.Then, l.statement) && allSatisfy(s.Else, l.statement)
	case *ast.GenericForStmt:
		return l.all(s.Exprs...) && allSatisfy(s.Stmts, l.statement)
	}
	return false
}

func (l luaHandler) all(list ...ast.Expr) bool { return allSatisfy(list, l.expression) }

func (l luaHandler) expression(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.IdentExpr:
		return true
	case *ast.LogicalOpExpr:
		return l.all(e.Lhs, e.Rhs)
	case *ast.RelationalOpExpr:
		return l.all(e.Lhs, e.Rhs)
	case *ast.StringConcatOpExpr:
		return l.all(e.Lhs, e.Rhs)
	case *ast.ArithmeticOpExpr:
		return l.all(e.Lhs, e.Rhs)
	case *ast.UnaryNotOpExpr:
		return l.all(e.Expr)
	case *ast.FuncCallExpr:
		return l.all(e.Args...) && l.call(e)
	}
	return isLuaConstant(e)
}

func (l luaHandler) call(e *ast.FuncCallExpr) bool {
	switch {
	case e.Receiver == nil:
		return slices.Contains(luaFunctions, luaName(e.Func))
	case len(e.Args) > 0 && slices.Contains([]string{"add", "replace", "remove"}, e.Method):
		name, constant := e.Args[0].(*ast.StringExpr)
		return constant && l.all(e.Receiver) && l.filter.writes(name.Value, l.ofRequest)
	}
	return slices.Contains(luaMethods, e.Method) && l.all(e.Receiver)
}

// luaName returns a name such as os.time, or "" for any other expression.
func luaName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.IdentExpr:
		return e.Value
	case *ast.AttrGetExpr:
		if key, constant := e.Key.(*ast.StringExpr); constant {
			return luaName(e.Object) + "." + key.Value
		}
	}
	return ""
}
