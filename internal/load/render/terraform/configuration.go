package terraform

import (
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
)

// Dependencies are the inputs of a repository's Kubernetes resources and Helm releases.
type Dependencies struct {
	Resources []Resource
	Suppliers []string          // the variable files and module calls
	Invalid   map[string]string // the error of each file that does not parse
}

// Resource is a block with the expressions that feed it.
type Resource struct {
	Type, Name string
	Source     result.Source
	Chart      []string // the texts that make up the chart and repository of a helm_release
	Callers    []string // the calls of its module
	Inputs     []Input
}

// Input is a literal, or an expression without its layout and comments.
type Input struct {
	// Path is the Helm value that the input feeds, if that is known. Names are the variables and fields through which it does.
	Path, Names []string
	Text        string
	Source      result.Source
	Supplier    string // empty for the resource's own module
	IsEvaluated bool   // Releases reads the file, and needs no other resource or function for the expression
}

var dependenciesTask = sandbox.Task[map[string]string, Dependencies]{
	Name: "Terraform references", Func: func(files *map[string]string) (Dependencies, error) { return findDependencies(*files) },
}

func init() { dependenciesTask.ServeIfChild() }

// FindDependencies follows references through a repository's files, which are indexed by path.
// Every file other than a module's source assigns variables.
func FindDependencies(ctx context.Context, pool *sandbox.Pool, files map[string]string) (Dependencies, error) {
	return dependenciesTask.Run(ctx, pool, &files)
}

// IsSource reports whether a file is a part of a module.
func IsSource(name string) bool { return path.Ext(name) == ".tf" || path.Ext(name) == ".tofu" }

// MayDeploy matches the source of a block that can create mesh resources.
var MayDeploy = regexp.MustCompile(`\b(helm_release|kubernetes_\w+|kubectl_manifest)"? +"|istio|networking\.k8s\.io/`)

// configuration is all modules of a repository.
type configuration struct {
	texts     map[string]string
	blocks    map[string]hclsyntax.Blocks // by directory
	suppliers []supplier
}

// supplier assigns variables.
type supplier struct {
	name      string
	module    string // empty if it can be used with any module
	isCall    bool
	variables hclsyntax.Attributes
}

func findDependencies(files map[string]string) (Dependencies, error) {
	out := Dependencies{Invalid: map[string]string{}}
	c := &configuration{texts: maps.Clone(files), blocks: map[string]hclsyntax.Blocks{}}
	modules := map[string]bool{}
	for name := range files {
		modules[path.Dir(name)] = modules[path.Dir(name)] || IsSource(name)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := c.add(name, modules); err != nil {
			out.Invalid[name] = err.Error()
		}
	}
	for _, s := range c.suppliers {
		out.Suppliers = append(out.Suppliers, s.name)
	}
	for _, dir := range slices.Sorted(maps.Keys(c.blocks)) {
		for _, block := range c.blocks[dir] {
			if !MayDeploy.MatchString(c.textOf(block)) {
				continue
			}
			t := &tracer{configuration: c, active: map[hclsyntax.Expression]bool{}}
			out.Resources = append(out.Resources, t.resource(block))
			if t.steps > maxSteps {
				return out, fmt.Errorf("%s: the resource refers to more than %d expressions", sourceOf(block), maxSteps)
			}
		}
	}
	return out, nil
}

func (c *configuration) add(name string, modules map[string]bool) error {
	if path.Ext(name) == ".json" { // a JSON object is an expression, like Terragrunt's inputs
		c.texts[name] = "inputs = " + strings.TrimSpace(c.texts[name])
	}
	body, err := parse(name, c.texts[name])
	if err != nil {
		return err
	}
	dir := path.Dir(name)
	c.blocks[dir] = append(c.blocks[dir], body.Blocks...)
	for _, block := range body.Blocks {
		if from := block.Body.Attributes["source"]; block.Type == "module" && from != nil {
			c.suppliers = append(c.suppliers, supplier{
				name: fmt.Sprint(dir, block.Labels), module: path.Join(dir, literal(from.Expr)), isCall: true, variables: block.Body.Attributes,
			})
		}
	}
	if IsSource(name) {
		return nil
	}
	file := supplier{name: name, variables: body.Attributes}
	if inputs := body.Attributes["inputs"]; inputs != nil {
		maps.Copy(file.variables, fieldsOf(inputs.Expr))
	}
	for !modules[dir] && dir != path.Dir(dir) {
		dir = path.Dir(dir)
	}
	if modules[dir] && strings.Contains(name, ".tfvars") {
		file.module = dir
	}
	c.suppliers = append(c.suppliers, file)
	return nil
}

func (c *configuration) textOf(node hclsyntax.Node) string {
	at, text := node.Range(), c.texts[node.Range().Filename]
	return text[min(at.Start.Byte, len(text)):min(at.End.Byte, len(text))]
}

func sourceOf(node hclsyntax.Node) result.Source {
	return result.Source{File: node.Range().Filename, Line: node.Range().Start.Line}
}

// literal returns "" unless the expression is a constant scalar.
func literal(expr hclsyntax.Expression) string {
	value, _ := expr.Value(nil) // it is unknown after an error
	return text(value)
}

// fieldsOf returns nil unless the expression is an object with constant keys.
func fieldsOf(expr hclsyntax.Expression) hclsyntax.Attributes {
	object, isObject := expr.(*hclsyntax.ObjectConsExpr)
	if !isObject {
		return nil
	}
	fields := hclsyntax.Attributes{}
	for _, item := range object.Items {
		key := literal(item.KeyExpr)
		if key == "" {
			return nil
		}
		fields[key] = &hclsyntax.Attribute{Expr: item.ValueExpr}
	}
	return fields
}
