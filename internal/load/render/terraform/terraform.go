// Package terraform finds the helm_release resources of a Terraform module. It evaluates literals, locals and the values
// that the module's own files assign to its variables. Without evaluating them, it also lists everything else that feeds a resource.
package terraform

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/customdecode"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// FilePrefix starts an entry of Release.Values that is a path instead of YAML.
const FilePrefix = "\x00file:"

// Release is a helm_release resource. Its paths are relative to the module.
type Release struct {
	File                                        string
	Line                                        int
	Name, Namespace, Chart, Repository, Version string // empty if unknown
	Values                                      []string
	Set                                         []helm.Parameter // only those with known values
	IsPartial                                   bool             // Values lacks an entry, or the number of instances is unknown
}

var task = sandbox.Task[map[string]string, []Release]{
	Name: "Terraform", Func: func(files *map[string]string) ([]Release, error) { return evaluate(*files) },
}

func init() { task.ServeIfChild() }

// Releases evaluates the .tf and .tfvars files of a module, which are indexed by name. The names of templates start with FilePrefix.
func Releases(ctx context.Context, pool *sandbox.Pool, files map[string]string) ([]Release, error) {
	return task.Run(ctx, pool, &files)
}

var functions = map[string]function.Function{
	"yamlencode": stdlib.JSONEncodeFunc, "jsonencode": stdlib.JSONEncodeFunc, "concat": stdlib.ConcatFunc, "merge": stdlib.MergeFunc,
	"format": stdlib.FormatFunc,
	"file": function.New(&function.Spec{
		Params: []function.Parameter{{Type: cty.String}}, Type: function.StaticReturnType(cty.String),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			return cty.StringVal(FilePrefix + args[0].AsString()), nil
		},
	}),
}

type object = map[string]cty.Value

// templateFile uses placeholders for the variables that only Terraform knows, such as the ID of a certificate.
func templateFile(files map[string]string) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Type: cty.String}, {Type: customdecode.ExpressionClosureType}}, Type: function.StaticReturnType(cty.String),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			content, found := files[FilePrefix+path.Clean(args[0].AsString())]
			template, problems := hclsyntax.ParseTemplate([]byte(content), "", hcl.InitialPos)
			given, _ := customdecode.ExpressionClosureFromVal(args[1]).Value() // an expression that fails is unknown
			if !found || problems.HasErrors() || !given.IsKnown() || !given.Type().IsObjectType() {
				return cty.UnknownVal(cty.String), nil
			}
			variables := given.AsValueMap()
			for name, value := range variables {
				if !value.IsKnown() {
					variables[name] = cty.StringVal(source.Placeholder(name))
				}
			}
			out, problems := template.Value(&hcl.EvalContext{Functions: functions, Variables: variables})
			return out, errors.Join(problems.Errs()...)
		},
	})
}

// maxIndirections is the length of the longest chain of references that is resolved.
const maxIndirections = 4

func evaluate(files map[string]string) (releases []Release, _ error) {
	var blocks hclsyntax.Blocks
	assigned, here := object{}, cty.StringVal(".")
	scope := &hcl.EvalContext{Functions: maps.Clone(functions), Variables: object{"path": cty.ObjectVal(object{"module": here, "root": here})}}
	scope.Functions["templatefile"] = templateFile(files)
	// The *.auto.tfvars files override terraform.tfvars.
	const lowest = "terraform.tfvars"
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool { return name == lowest })
	for _, name := range append([]string{lowest}, others...) {
		if strings.HasPrefix(name, FilePrefix) {
			continue
		}
		body, err := parse(name, files[name])
		if err != nil && strings.Contains(files[name], "helm_release") { // other files can be encrypted
			return nil, err
		}
		if err == nil {
			if blocks = append(blocks, body.Blocks...); path.Ext(name) == ".tfvars" {
				maps.Copy(assigned, attributes(body, scope))
			}
		}
	}
	for range maxIndirections {
		groups := map[string]object{"var": {}, "local": {}}
		releases = nil
		for _, block := range blocks {
			switch own := attributes(block.Body, scope); {
			case block.Type == "locals":
				maps.Copy(groups["local"], own)
			case block.Type == "variable" && len(block.Labels) == 1 && !own["default"].IsNull() && text(own["sensitive"]) != "true":
				groups["var"][block.Labels[0]] = own["default"]
			case block.Type == "variable" && len(block.Labels) == 1 && text(own["sensitive"]) == "true":
				delete(assigned, block.Labels[0])
			case block.Type == "resource" && len(block.Labels) == 2:
				kind := block.Labels[0]
				if groups[kind] == nil {
					groups[kind] = object{}
				}
				if groups[kind][block.Labels[1]] = cty.ObjectVal(own); kind == "helm_release" && text(own["count"]) != "0" {
					releases = append(releases, newRelease(own, block.TypeRange))
				}
			}
		}
		maps.Copy(groups["var"], assigned)
		for name, group := range groups {
			scope.Variables[name] = cty.ObjectVal(group)
		}
	}
	return releases, nil
}

// parse reads a file in Terraform's native syntax.
func parse(name, text string) (*hclsyntax.Body, error) {
	tokens, _ := hclsyntax.LexConfig([]byte(text), name, hcl.InitialPos) // parsing reports errors
	depth := 0
	for _, token := range tokens {
		switch token.Type {
		case hclsyntax.TokenOBrace, hclsyntax.TokenOBrack, hclsyntax.TokenOParen:
			depth++
		case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen:
			depth--
		default:
		}
		if depth > source.MaxNesting {
			return nil, fmt.Errorf("%s:%d: %w", name, token.Range.Start.Line, source.ErrTooDeep)
		}
	}
	file, problems := hclsyntax.ParseConfig([]byte(text), name, hcl.InitialPos)
	if body, ok := file.Body.(*hclsyntax.Body); ok && !problems.HasErrors() {
		return body, nil
	}
	return nil, problems
}

// attributes evaluates a block. Its nested blocks become lists, and an expression that fails is unknown.
func attributes(body *hclsyntax.Body, scope *hcl.EvalContext) object {
	out := object{}
	for name, attribute := range body.Attributes {
		value, problems := attribute.Expr.Value(scope)
		if out[name] = value; problems.HasErrors() && value.IsWhollyKnown() {
			out[name] = cty.DynamicVal
		}
	}
	for _, block := range body.Blocks {
		out[block.Type] = cty.TupleVal(append(items(out[block.Type]), cty.ObjectVal(attributes(block.Body, scope))))
	}
	return out
}

func newRelease(own object, at hcl.Range) Release {
	r := Release{
		File: at.Filename, Line: at.Start.Line, Name: text(own["name"]), Namespace: text(own["namespace"]),
		Chart: text(own["chart"]), Repository: text(own["repository"]), Version: text(own["version"]),
		IsPartial: !own["values"].IsWhollyKnown() || !own["count"].IsKnown() || !own["for_each"].IsNull() || !own["dynamic"].IsNull(),
	}
	if own["namespace"].IsNull() {
		r.Namespace = "default"
	}
	for _, values := range items(own["values"]) {
		r.Values = append(r.Values, text(values))
	}
	for _, set := range append(items(own["set"]), items(own["set_list"])...) {
		if !set.Type().IsObjectType() || set.IsNull() || !set.IsWhollyKnown() {
			continue
		}
		fields := set.AsValueMap()
		p := helm.Parameter{Name: text(fields["name"]), Value: text(fields["value"]), ForceString: text(fields["type"]) == "string"}
		for _, item := range items(fields["value"]) {
			p.Value += "," + text(item)
		}
		if len(items(fields["value"])) > 0 {
			p.Value = "{" + p.Value[1:] + "}"
		}
		r.Set = append(r.Set, p)
	}
	return r
}

// text returns "" unless the value is a known scalar.
func text(value cty.Value) string {
	if !value.IsNull() && value.IsKnown() {
		if converted, err := convert.Convert(value, cty.String); err == nil {
			return converted.AsString()
		}
	}
	return ""
}

func items(list cty.Value) []cty.Value {
	if list.IsNull() || !list.IsKnown() || !list.CanIterateElements() {
		return nil
	}
	return list.AsValueSlice()
}
