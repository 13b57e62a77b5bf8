package render

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
)

// newSwitches evaluates the conditions of a chart that depend only on values that a change introduces.
// No deployed release sets such a value, so every release takes the same branch.
type newSwitches struct {
	change  *Change
	release releaseEdit
}

// onlyAddsDeadBranches reports whether a template has no unrendered edit, apart from the branches that new values turn off.
func (s newSwitches) onlyAddsDeadBranches(e templateEdit) bool {
	if e.before == nil || e.after == nil || e.after.inDependency {
		return false
	}
	before, after := s.liveText(e.before), s.liveText(e.after)
	oldOutput, newOutput := e.before.output(), e.after.output()
	if e.after.hasOnlyHelpers() {
		oldOutput, newOutput = "helpers", "helpers" // any remaining edit counts
	}
	return before != "" && after != "" && !isUnrendered(before, after, oldOutput, newOutput)
}

// liveText returns a template without its dead branches, or "" if it is invalid.
func (s newSwitches) liveText(t *chartTemplate) string {
	trees := map[string]*parse.Tree{}
	top := parse.New("")
	top.Mode = parse.SkipFuncCheck
	if _, err := top.Parse(t.code(), "", "", trees); err != nil {
		return ""
	}
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(trees)) {
		s.prune(trees[name].Root)
		text.WriteString(name + "\n" + trees[name].Root.String() + "\n")
	}
	return text.String()
}

func (s newSwitches) prune(list *parse.ListNode) {
	for i := 0; list != nil && i < len(list.Nodes); i++ {
		var branch *parse.BranchNode
		switch node := list.Nodes[i].(type) {
		case *parse.IfNode:
			branch = &node.BranchNode
		case *parse.WithNode:
			branch = &node.BranchNode
		case *parse.RangeNode:
			branch = &node.BranchNode
		default:
			continue
		}
		s.prune(branch.List)
		s.prune(branch.ElseList)
		content, isKnown := s.evaluate(branch.Pipe)
		switch {
		case isKnown && isTrue(content) && branch.NodeType == parse.NodeIf:
			list.Nodes[i] = branch.List
		case isKnown && !isTrue(content) && branch.ElseList != nil:
			list.Nodes[i] = branch.ElseList
		case isKnown && !isTrue(content):
			list.Nodes[i] = &parse.ListNode{}
		}
	}
}

func isTrue(content any) bool {
	truth, _ := template.IsTrue(content)
	return truth
}

// evaluate returns the value of an expression, if new values decide it.
func (s newSwitches) evaluate(node parse.Node) (content any, isKnown bool) {
	pipe, isPipe := node.(*parse.PipeNode)
	if !isPipe {
		name, isValue := strings.CutPrefix(strings.TrimPrefix(node.String(), "$"), ".Values.")
		if !isValue {
			return nil, false
		}
		return s.defaultOf(strings.Split(name, "."))
	}
	if len(pipe.Cmds) != 1 {
		return nil, false
	}
	switch args := pipe.Cmds[0].Args; {
	case len(args) == 1:
		return s.evaluate(args[0])
	case args[0].String() == "not":
		content, isKnown = s.evaluate(args[1])
		return !isTrue(content), isKnown
	case args[0].String() == "eq" && len(args) == 3 && args[2].Type() == parse.NodeString:
		content, isKnown = s.evaluate(args[1])
		return content == args[2].(*parse.StringNode).Text, isKnown
	case args[0].String() == "and":
		return false, slices.ContainsFunc(args[1:], func(arg parse.Node) bool {
			content, isKnown := s.evaluate(arg)
			return isKnown && !isTrue(content)
		})
	}
	return nil, false
}

// defaultOf returns the chart's default for a value that no template or values of the base mention, and that nothing else sets.
func (s newSwitches) defaultOf(path []string) (content any, isNew bool) {
	before, after := s.release.before, s.release.after
	var known valuePaths
	for _, t := range before.readTemplates() {
		for _, match := range helmValue.FindAllStringSubmatch(string(t.text), -1) {
			known = append(known, helm.SplitPath(match[1]))
		}
	}
	others := slices.Concat(valuesBelow(value{}, before.Values.Merged), valuesBelow(value{}, after.Values.Merged))
	files := filesBelow(before.location)
	for _, e := range s.change.edits() {
		isDescription := documentation.MatchString(e.after.Base()) || e.after.Base() == "values.schema.json"
		if !loadedFromChart.MatchString(e.after.From(after.location)) && !isDescription {
			files = append(files, e.after)
		}
	}
	for _, file := range files {
		others = append(others, valuesInFile(file)...)
	}
	var defaults helm.Values
	_ = defaults.MergeFile(after.location.Join("values.yaml")) // a chart does not need defaults
	content = defaults.Merged
	for _, key := range path {
		fields, _ := content.(map[string]any)
		content = fields[key]
	}
	name := strings.Join(path, ".")
	quoted := regexp.QuoteMeta(name)
	// This matches --set, Terraform's "set" block, and a printed list of Argo CD parameters.
	assignment := regexp.MustCompile(quoted + `=|name\s*=\s*"` + quoted + `"|name:` + quoted + ` value:`)
	sets := func(v value) bool { // a release has its values below other keys
		hasPath := strings.Contains("."+strings.Join(v.Path, ".")+".", "."+name+".")
		keepsDefault := reflect.DeepEqual(v.Content, content) || v.Content == false && !isTrue(content)
		return hasPath && !keepsDefault || assignment.MatchString(fmt.Sprint(v.Content))
	}
	hadDefault := slices.ContainsFunc(valuesInFile(before.location.Join("values.yaml")), func(v value) bool {
		return len(v.Path) > 0 && (&valuePaths{v.Path}).overlap(path)
	})
	if path[0] == "global" || known.overlap(path) || hadDefault || slices.ContainsFunc(others, sets) {
		return nil, false
	}
	return content, true
}
