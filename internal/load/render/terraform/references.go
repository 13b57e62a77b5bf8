package terraform

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
)

// maxSteps stops references that multiply.
const maxSteps = 200_000

// tracer lists the inputs of one resource.
type tracer struct {
	*configuration
	inputs []Input
	active map[hclsyntax.Expression]bool // detects cycles
	steps  int
}

// position is what an expression feeds.
type position struct {
	Input
	selector []string // only this field of the expression is used
}

// below returns the position of a field. Once an expression hides the Helm value, only the names grow.
func (p position) below(key string) position {
	if len(p.Names) > 0 {
		return p.through(key)
	}
	p.Path = append(slices.Clip(p.Path), key)
	return p
}

func (p position) through(name string) position {
	p.Names = append(slices.Clip(p.Names), name)
	return p
}

var (
	// releaseArguments affect what a helm_release renders, in addition to its values.
	releaseArguments = []string{"name", "namespace", "chart", "repository", "version", "count", "for_each", "postrender", "dynamic"}
	metaArguments    = []string{"depends_on", "lifecycle", "timeouts", "description"}
)

func (t *tracer) resource(block *hclsyntax.Block) Resource {
	r := Resource{Type: block.Type, Name: strings.Join(block.Labels, "."), Source: sourceOf(block)}
	if block.Type == "resource" && len(block.Labels) == 2 {
		r.Type, r.Name = block.Labels[0], block.Labels[1]
	}
	if r.Type == "helm_release" {
		t.release(block.Body)
	} else {
		t.body(block.Body, position{}.through(r.Type))
	}
	for _, call := range t.suppliers {
		if !call.isCall || call.module != path.Dir(r.Source.File) {
			continue
		}
		r.Callers = append(r.Callers, call.name)
		if count := cmp.Or(call.variables["count"], call.variables["for_each"]); count != nil {
			t.expression(count.Expr, position{Input: Input{Supplier: call.name}}.through("count"))
		}
	}
	for _, in := range t.inputs {
		if len(in.Path) == 0 && len(in.Names) > 0 && (in.Names[0] == "chart" || in.Names[0] == "repository") {
			r.Chart = append(r.Chart, in.Text)
		}
	}
	r.Inputs = t.inputs
	return r
}

func (t *tracer) release(body *hclsyntax.Body) {
	root := position{Input: Input{IsEvaluated: true}}
	for _, name := range slices.Sorted(maps.Keys(body.Attributes)) {
		expr := body.Attributes[name].Expr
		list, isList := expr.(*hclsyntax.TupleConsExpr)
		switch {
		case name == "values" && isList:
			for _, item := range list.Exprs {
				t.expression(item, root)
			}
		case strings.HasPrefix(name, "set") && isList:
			for _, item := range list.Exprs {
				if !t.setting(fieldsOf(item)) {
					t.expression(item, position{}.through(name))
				}
			}
		case strings.HasPrefix(name, "set") || name == "postrender":
			t.expression(expr, position{}.through(name))
		case name == "values" || slices.Contains(releaseArguments, name):
			t.expression(expr, root.through(name))
		}
	}
	for _, block := range body.Blocks {
		if strings.HasPrefix(block.Type, "set") && !t.setting(block.Body.Attributes) || slices.Contains(releaseArguments, block.Type) {
			t.body(block.Body, position{}.through(block.Type))
		}
	}
}

// setting traces an entry of set. It reports false unless the entry has a constant name.
func (t *tracer) setting(fields hclsyntax.Attributes) bool {
	if fields["name"] == nil || fields["value"] == nil {
		return false
	}
	keys := helm.SplitPath(literal(fields["name"].Expr))
	if len(keys) > 0 {
		t.expression(fields["value"].Expr, position{Input: Input{Path: keys, IsEvaluated: true}})
	}
	return len(keys) > 0
}

func (t *tracer) body(body *hclsyntax.Body, at position) {
	for _, name := range slices.Sorted(maps.Keys(body.Attributes)) {
		if !slices.Contains(metaArguments, name) {
			t.expression(body.Attributes[name].Expr, at.below(name))
		}
	}
	for _, block := range body.Blocks {
		if !slices.Contains(metaArguments, block.Type) {
			t.body(block.Body, at.below(block.Type))
		}
	}
}

// transparentFunctions keep the structure of their arguments.
var transparentFunctions = []string{"yamlencode", "jsonencode", "merge", "tostring", "tomap", "sensitive"}

func (t *tracer) expression(expr hclsyntax.Expression, at position) {
	t.steps++
	if t.steps > maxSteps || t.active[expr] {
		return
	}
	t.active[expr] = true
	defer delete(t.active, expr)
	list, _ := expr.(*hclsyntax.TupleConsExpr)
	call, _ := expr.(*hclsyntax.FunctionCallExpr)
	reference, _ := expr.(*hclsyntax.ScopeTraversalExpr)
	switch fields := fieldsOf(expr); {
	case fields != nil && len(at.selector) > 0:
		if field := fields[at.selector[0]]; field != nil {
			at.selector = at.selector[1:]
			t.expression(field.Expr, at)
		}
	case len(fields) > 0:
		t.body(&hclsyntax.Body{Attributes: fields}, at)
	case list != nil && len(list.Exprs) > 0:
		for i, item := range list.Exprs {
			t.expression(item, at.below(strconv.Itoa(i)))
		}
	case call != nil && slices.Contains(transparentFunctions, call.Name):
		for _, argument := range call.Args {
			t.expression(argument, at)
		}
	case call != nil && call.Name == "templatefile" && len(call.Args) == 2:
		t.expression(call.Args[0], at)
		t.expression(call.Args[1], at.through(call.Name))
	case reference != nil && t.follow(reference.Traversal, at):
	default:
		t.leaf(expr, at)
	}
}

// leaf records an expression as text, and follows its references.
func (t *tracer) leaf(expr hclsyntax.Expression, at position) {
	at.selector = nil
	for _, reference := range expr.Variables() {
		at.IsEvaluated = at.IsEvaluated && slices.Contains([]string{"var", "local", "path"}, reference.RootName())
	}
	in := at.Input
	in.Source = sourceOf(expr)
	in.Text = cmp.Or(literal(expr), withoutLayout(t.textOf(expr)))
	t.inputs = append(t.inputs, in)
	for _, reference := range expr.Variables() {
		names := namesOf(reference)
		t.follow(reference, at.through(names[len(names)-1]))
	}
}

func withoutLayout(expression string) string {
	var out strings.Builder
	tokens, _ := hclsyntax.LexExpression([]byte(expression+"\n"), "", hcl.InitialPos) // the expression was parsed
	for _, token := range tokens {
		switch token.Type {
		case hclsyntax.TokenComment, hclsyntax.TokenNewline, hclsyntax.TokenOHeredoc, hclsyntax.TokenCHeredoc:
		default:
			out.Write(token.Bytes)
		}
	}
	return out.String()
}

// namesOf returns the names of a reference, up to its first index.
func namesOf(reference hcl.Traversal) []string {
	names := []string{reference.RootName()}
	for _, step := range reference[1:] {
		attribute, isAttribute := step.(hcl.TraverseAttr)
		if !isAttribute {
			break
		}
		names = append(names, attribute.Name)
	}
	return names
}

// localData matches the data sources that only read files.
var localData = regexp.MustCompile(`^(template|kubectl|local)_`)

// follow traces every definition of a reference. It reports whether those definitions are all that the reference depends on.
func (t *tracer) follow(reference hcl.Traversal, at position) bool {
	names, dir, steps := namesOf(reference), path.Dir(reference.SourceRange().Filename), t.steps
	hasIndex := len(names) < len(reference)
	if len(names) < 2 || hasIndex && len(at.Names) == 0 {
		return false
	}
	kind, name := names[0], names[1]
	at.selector = slices.Concat(names[2:], at.selector)
	for _, block := range t.blocks[dir] {
		switch attributes := block.Body.Attributes; {
		case kind == "local" && block.Type == "locals" && attributes[name] != nil:
			t.expression(attributes[name].Expr, at)
		case kind == "var" && block.Type == "variable" && slices.Contains(block.Labels, name) && attributes["default"] != nil:
			t.expression(attributes["default"].Expr, at)
		case kind == "data" && block.Type == kind && localData.MatchString(name) && slices.Equal(block.Labels, names[1:min(3, len(names))]):
			t.body(block.Body, position{Input: at.Input}.through(name))
		}
	}
	for _, s := range t.suppliers {
		if assigned := s.variables[name]; kind == "var" && assigned != nil && cmp.Or(s.module, dir) == dir {
			isAutomatic := path.Base(s.name) == "terraform.tfvars" || strings.HasSuffix(s.name, ".auto.tfvars")
			supplied := at
			supplied.Supplier = s.name
			supplied.IsEvaluated = at.IsEvaluated && isAutomatic && path.Dir(s.name) == dir
			t.expression(assigned.Expr, supplied)
		}
	}
	return t.steps > steps && !hasIndex
}
