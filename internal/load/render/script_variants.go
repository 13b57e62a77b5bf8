package render

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

var (
	// anyVariable captures the name of a variable in a shell script, Makefile, GitHub workflow or Taskfile.
	anyVariable    = regexp.MustCompile(`\$?\{\{ *([\w.-]+) *\}\}|\$\{(\w+)(?::?[-=?][^${}]*)?\}|\$\((\w+)\)|\$(\w+)`)
	valuesArgument = regexp.MustCompile(`\s(?:-f|--values)[ =]+((?:\$?\{\{.*?\}\}|\S)+)`)
	withoutQuotes  = strings.NewReplacer(`"`, "", `'`, "")
)

func referencedName(reference string) string {
	return cmp.Or(anyVariable.FindStringSubmatch(reference)[1:]...)
}

// commandVariant is a helm command for one value of the variable that selects its values file. The value is empty if no variable does.
type commandVariant struct{ value, line string }

// commandVariants returns a command for each existing values file that one variable can select, as in "-f environments/$ENV/values.yaml".
func commandVariants(script source.Path, line string, isConstant map[string]bool) (variants []commandVariant) {
	for _, argument := range valuesArgument.FindAllStringSubmatch(" "+line, -1) {
		name := withoutQuotes.Replace(argument[1])
		if references := anyVariable.FindAllString(name, -1); len(references) > 1 || !strings.HasPrefix(name, "$") {
			name = unknownDirectory.ReplaceAllString(name, "")
		}
		references := anyVariable.FindAllString(name, -1)
		if len(references) != 1 || isConstant[referencedName(references[0])] || !IsManifestName(name) {
			continue
		}
		prefix, suffix, _ := strings.Cut(path.Clean(name), references[0])
		for _, value := range valuesBetween(script, prefix, suffix, line) {
			variants = append(variants, commandVariant{value, anyVariable.ReplaceAllStringFunc(line, func(reference string) string {
				if referencedName(reference) == referencedName(references[0]) {
					return value
				}
				return reference
			})})
		}
		if len(variants) > 0 {
			return variants
		}
	}
	return []commandVariant{{line: line}}
}

// valuesBetween returns the words that complete the path of a values file. It omits the files that the command already names.
func valuesBetween(script source.Path, prefix, suffix, line string) (words []string) {
	for _, dir := range []source.Path{script.Root(), script.Dir()} {
		for _, file := range dir.Join(globSyntax.Replace(prefix) + "*" + globSyntax.Replace(suffix)).Glob() {
			word := strings.TrimSuffix(strings.TrimPrefix(file.From(dir), prefix), suffix)
			isDefault := file.Base() == "values.yaml" && helm.IsChart(file.Dir())
			isOther := isDefault || strings.Contains(line, file.From(dir)) || sampleValues.MatchString(file.String()) || hasResource(file)
			if namespaceName.MatchString(word) && !isOther {
				words = append(words, word)
			}
		}
	}
	slices.Sort(words)
	return slices.Compact(words)
}
