package validation

import (
	"strings"

	"cel.dev/cel-go/common"
	"cel.dev/cel-go/parser"
)

// celExpression checks only the syntax, like validateTelemetryFilter in Istio. A variable is substituted when the resource is deployed.
func (c *checker) celExpression(at *path, expression string) {
	p, err := parser.NewParser(parser.Macros(parser.AllMacros...))
	if err != nil || strings.Contains(expression, "${") {
		return
	}
	_, issues := p.Parse(common.NewTextSource(expression))
	if list := issues.GetErrors(); len(list) > 0 {
		c.refuse(at, "%q is not a valid CEL expression: %s", expression, list[0].Message)
	}
}
