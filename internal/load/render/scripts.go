package render

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// helmProgram also matches a variable of a shell, Makefile or Taskfile.
const helmProgram = `(?:\bhelm\d?|"?(?:\$[{(]?|\{\{ *\.?)(?i:helm\d?_?(?:bin|binary|cmd|exe|path)?)(?::?-helm)?(?: *\}\}|[})])?"?)`

var (
	// helmCall captures the indentation, the text before the program, the global flags, the subcommand and its arguments.
	helmCall = textscan.MustCompile(`(?m)^([ \t]*)([^\n#"']*?)` + helmProgram +
		` +((?:-\S+ +(?:\S+ +)?)*?)(upgrade|install|uninstall|un|delete|del) +((?:.*\\\r?\n)*.*)`)
	dryRun      = regexp.MustCompile(`\s--dry-run(=client|=server|=true)?(\s|$)`)
	plainPrefix = regexp.MustCompile(`^([-@ ]|sudo|\w+=\S* |\S*/)*$`)
	// continuedList matches a backslash that joins two commands, as in a Makefile.
	continuedList = textscan.MustCompile(`(&&|;) *\\(\r?\n)|\\(\r?\n\s*&&)`)
	// endsSequence matches the commands after which helm does not run, or uses another cluster.
	endsSequence    = regexp.MustCompile(`(?im)use-context|kubectx|kube_?con|get-credentials|^exit\b`)
	shellAssignment = textscan.MustCompile(`(?m)^[ \t]*(?:export +)?(\w+) *[?:]?= *["']?(?:\$\{\w+:?-)?` +
		`((?:\$[{(]?\w+[})]?/)?[\w./:-]+)\}?["']?[ \t]*$`)
	// overridable matches an assignment of a default value.
	overridable     = regexp.MustCompile(`\?=|\$\{\w+:?-`)
	shellVariable   = regexp.MustCompile(`\$\{(\w+):?[-=]([^${}]+)\}|\$[{(]?(\w+)[})]?`)
	arrayAssignment = textscan.MustCompile(`(?ms)^[ \t]*(?:local +)?(\w+)=\((.*?)\)[ \t]*$`)
	arrayReference  = regexp.MustCompile(`"?\$\{(\w+)\[@\]\}"?`)
	// unknownDirectory matches the start of a path that leads to the repository or to the script.
	unknownDirectory = regexp.MustCompile(`^(\$[^/]*/|\.\.?/)+`)
	shellWord        = regexp.MustCompile(`(?:"(?:\\.|[^"\\])*"|'[^']*'|\$\([^)]*\)|\$?\{\{.*?\}\}|\\\S|[^\s\\])+`)
	flagWithEquals   = regexp.MustCompile(`(\s--?[a-z-]+)=`)
	// assignment matches one part of a --set argument.
	assignment       = regexp.MustCompile(`[^,=]+=(\{[^}]*\}|(?:\\.|[^,])*)`)
	objectAssignment = regexp.MustCompile(`(?:^|,)([\w.-]+)= *\{`)
	notLiteral       = regexp.MustCompile("[$`]|\\{\\{")
	quoted           = regexp.MustCompile(`'[^']*'|"(?:\\.|[^"\\])*"|\\.`)
	escapes          = strings.NewReplacer(`\"`, `"`, `\\`, `\`)
	// valueFlag matches the flags of "helm install" that are followed by an argument.
	valueFlag = regexp.MustCompile(`^(-[nfol]|--(namespace|values|version|repo|timeout|set.*|kube-?con.*|description|history-max|post-.*))$`)
)

// helmCommand is a command that installs, upgrades or uninstalls a release.
type helmCommand struct {
	literalRelease
	verb, cluster string
	variant       string // see commandVariant
	operands      []string
	reusesValues  bool
	start, end    int // offsets in the script
	indent        string
	isGuarded     bool // the code before it might keep it from running
}

// scriptInstallers finds the releases of the charts that remain installed after a script has run.
func scriptInstallers(file source.Path, text string, charts []source.Path) (out []Installer) {
	text = continuedList.ReplaceAllString(text, "$1$2$3")
	var installed []*helmCommand
	for _, c := range helmCommands(file, text) {
		at := slices.IndexFunc(installed, func(earlier *helmCommand) bool { return c.follows(earlier, text) })
		isCertain := at >= 0 && c.indent == installed[at].indent && !c.isGuarded
		switch {
		case c.verb == "upgrade" && isCertain:
			installed[at].upgrade(c)
		case c.verb == "upgrade" && at >= 0 && c.reusesValues:
			installed[at].computed = slices.Concat(installed[at].computed, c.computed, c.set)
		case c.verb == "upgrade" || c.verb == "install":
			installed = append(installed, c)
		case isCertain:
			installed = slices.Delete(installed, at, at+1)
		}
	}
	for _, c := range installed {
		if installer, found := c.installer("a script", charts); found {
			installer.Source = result.Source{File: file.String(), Line: 1 + strings.Count(text[:c.start], "\n")}
			out = append(out, installer)
		}
	}
	return out
}

// follows reports whether a command modifies the release of an earlier command in the same block.
// A line with less indentation ends a function, branch, Makefile target or CI step.
func (c *helmCommand) follows(earlier *helmCommand, script string) bool {
	isOtherVariant := c.variant != "" && earlier.variant != "" && c.variant != earlier.variant
	if isOtherVariant || !slices.Contains(c.operands, earlier.Name) || c.Namespace != earlier.Namespace || c.cluster != earlier.cluster ||
		c.verb == "upgrade" && (c.Name != earlier.Name || path.Base(c.Chart) != path.Base(earlier.Chart)) {
		return false
	}
	for line := range strings.Lines(script[earlier.end:c.start]) {
		code := strings.TrimSpace(line)
		if code != "" && code[0] != '#' && (!strings.HasPrefix(line, earlier.indent) || endsSequence.MatchString(line)) {
			return false
		}
	}
	return true
}

// upgrade applies a later command. Helm also reuses the values if that command has none.
func (c *helmCommand) upgrade(later *helmCommand) {
	if later.reusesValues || len(later.Values)+len(later.set)+len(later.computed) == 0 {
		c.addInline(&helm.Values{Parameters: c.set})
		later.Values, later.computed = slices.Concat(c.Values, later.Values), slices.Concat(c.computed, later.computed)
		later.isPartial = later.isPartial || c.isPartial
	}
	*c = *later
}

// helmCommands gives each variable the first value that the script assigns, or else its default. See also commandVariants.
func helmCommands(file source.Path, text string) (out []*helmCommand) {
	if !strings.Contains(strings.ToLower(text), "helm") {
		return nil
	}
	variables, arrays := map[string]string{}, map[string]string{}
	isConstant := map[string]bool{}
	for _, match := range shellAssignment.FindAllStringSubmatch(text, -1) {
		isConstant[match[1]] = variables[match[1]] == "" && !overridable.MatchString(match[0])
		variables[match[1]] = cmp.Or(variables[match[1]], match[2])
	}
	for _, match := range arrayAssignment.FindAllStringSubmatch(text, -1) {
		arrays[match[1]] = cmp.Or(arrays[match[1]], withoutComments(match[2]))
	}
	for _, match := range helmCall.FindAllStringSubmatchIndex(text, -1) {
		group := func(i int) string { return text[match[2*i]:match[2*i+1]] }
		if dryRun.MatchString(group(0)) {
			continue
		}
		line := arrayReference.ReplaceAllStringFunc(group(3)+group(5), func(reference string) string {
			return " " + arrays[arrayReference.FindStringSubmatch(reference)[1]] + " "
		})
		for _, variant := range commandVariants(file, line, isConstant) {
			c := parseHelmCommand(file, expandVariables(variant.line, variables))
			c.start, c.end, c.indent, c.verb, c.variant = match[0], match[1], group(1), group(4), variant.value
			c.isGuarded = !plainPrefix.MatchString(group(2)) || strings.HasSuffix(strings.TrimRight(text[:c.start], " \\\r\n"), "||")
			out = append(out, c)
		}
	}
	return out
}

func expandVariables(line string, variables map[string]string) string {
	return shellVariable.ReplaceAllStringFunc(line, func(reference string) string {
		m := shellVariable.FindStringSubmatch(reference)
		value := variables[m[1]+m[3]]
		if value == "true" || value == "false" { // usually the default of one of the script's options, so it stays unknown
			return reference + value
		}
		return cmp.Or(value, m[2], reference)
	})
}

func unquote(word string) string {
	return quoted.ReplaceAllStringFunc(word, func(part string) string {
		switch part[0] {
		case '"':
			return escapes.Replace(part[1 : len(part)-1])
		case '\'':
			return part[1 : len(part)-1]
		}
		return part[1:]
	})
}

// parseHelmCommand reads the arguments of a subcommand.
func parseHelmCommand(script source.Path, line string) *helmCommand {
	r, arguments := &helmCommand{}, map[string][]string{}
	r.locate = func(name string) []source.Path {
		relative := path.Clean(unknownDirectory.ReplaceAllString(name, ""))
		return []source.Path{script.Root().Join(relative), script.Dir().Join(relative), script.Dir().Join(name)}
	}
	r.Namespace = "default"
	var flag string
	var operands []string
	for _, word := range shellWord.FindAllString(flagWithEquals.ReplaceAllString(" "+line, "$1 "), -1) {
		if strings.ContainsAny(word[:1], "&|;#>") {
			break
		}
		switch word = unquote(strings.TrimSuffix(word, ";")); flag {
		case "-n", "--namespace":
			r.Namespace = word
		case "-f", "--values":
			for name := range strings.SplitSeq(word, ",") {
				r.addFile(name)
			}
		case "--version":
			r.Version = word
		case "--repo":
			r.Repository = word
		case "--kube-context", "--kubeconfig":
			r.cluster += word
		case "":
			if !strings.HasPrefix(word, "-") && word != "true" && word != "false" {
				operands = append(operands, word)
			}
			r.reusesValues = r.reusesValues || word == "--reuse-values" || word == "--reset-then-reuse-values"
		default:
			arguments[flag] = append(arguments[flag], word)
		}
		flag = valueFlag.FindString(word)
	}
	for _, flag := range []string{"--set-json", "--set", "--set-string", "--set-file", "--set-literal"} { // in Helm's order
		for _, argument := range arguments[flag] {
			r.addSetFlag(flag, argument)
		}
	}
	if r.operands = operands; len(operands) > 0 {
		r.Name, r.Chart = operands[0], operands[min(1, len(operands)-1)]
	}
	if len(operands) > 2 && r.Namespace == "default" { // a variable might contain more flags
		r.Namespace = ""
	}
	return r
}

func (r *literalRelease) addSetFlag(flag, argument string) {
	if flag == "--set-json" && !notLiteral.MatchString(argument) {
		for _, m := range objectAssignment.FindAllStringSubmatch(argument, -1) { // it replaces the map of a values file
			r.addInline(&helm.Values{Parameters: []helm.Parameter{{Name: m[1], Value: "null"}}})
		}
		values, ok := helm.ParseSetJSON(argument)
		r.isPartial = r.isPartial || !ok
		r.addInline(&helm.Values{Merged: values})
		return
	}
	assignments := assignment.FindAllString(argument, -1)
	if flag == "--set-literal" {
		assignments = []string{argument}
	}
	for _, text := range assignments {
		p := helm.Parameter{ForceString: flag == "--set-string", Literal: flag == "--set-literal"}
		if p.Name, p.Value, _ = strings.Cut(text, "="); notLiteral.MatchString(text) || flag == "--set-file" || flag == "--set-json" {
			r.computed = append(r.computed, p)
		} else {
			r.set = append(r.set, p)
		}
	}
}

// isInstalledByTool reports whether a script, Terraform or Zarf installs the step's chart.
func (s *step) isInstalledByTool() bool {
	return slices.ContainsFunc(s.out.Summary.Installers, func(i Installer) bool {
		_, found := i.namespaces[s.entry.path.Key()]
		return found
	})
}
