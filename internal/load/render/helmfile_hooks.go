package render

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var (
	// changesMesh matches the hooks whose effect no manifest shows.
	changesMesh = regexp.MustCompile(`(?s)\bistioctl\b|\bkubectl\b.*\b(label|annotate|patch)\b.*istio`)
	// kubectlEdit captures the arguments of a command that removes or modifies existing resources.
	kubectlEdit  = regexp.MustCompile(`\bkubectl\b[^;&|\n]*?[\s\[](?:delete|patch|replace)\s([^;&|\n]*)`)
	kubectlApply = regexp.MustCompile(`\bkubectl\b[^;&|\n]*?[\s\[](apply|create)\s`)
	manifestFlag = regexp.MustCompile(`\s(?:-f|-k|--filename|--kustomize)[\s=]+["']?([^\s"';\]]+)`)
	// harmlessKind matches the resources that hooks often clean up, and that route no request.
	harmlessKind = regexp.MustCompile(`(?i)^(jobs?|cronjobs?|pods?|po|secrets?|configmaps?|cm|pvcs?|persistentvolume\w*|storageclass\w*|` +
		`pdb|poddisruptionbudgets?|hpa|horizontalpodautoscalers?|servicemonitors?|prometheusrules?)(\.[\w.]+)?$`)
	// optionWithValue matches the options that can precede the resources, and whose value is the next word.
	optionWithValue = regexp.MustCompile(`(^|\s)(-[nlf]|--(namespace|selector|filename|context|timeout|type))\s+({{.*?}}|\S+)`)
)

// editedKinds returns the kinds in the arguments of a kubectl command, which has "KIND,KIND NAME" or "KIND/NAME KIND/NAME".
func editedKinds(arguments string) (kinds []string) {
	for word := range strings.FieldsSeq(optionWithValue.ReplaceAllString(arguments, "")) {
		kind, _, hasName := strings.Cut(strings.Trim(word, `"']`), "/")
		switch {
		case strings.HasPrefix(word, "-") && len(kinds) > 0:
			return kinds
		case strings.HasPrefix(word, "-"):
		case hasName:
			kinds = append(kinds, kind)
		case len(kinds) == 0:
			return strings.Split(kind, ",")
		}
	}
	return kinds
}

// recordHook records a helmfile hook, which is never run.
func (s *step) recordHook(hook any) {
	fields, _ := hook.(map[string]any)
	commandLine := fmt.Sprintf("%v %v", fields["command"], fields["args"])
	events, _ := fields["events"].([]any)
	isForInstall := func(event any) bool { return !strings.HasSuffix(fmt.Sprint(event), "uninstall") }
	onlyCleansUp := len(events) > 0 && !slices.ContainsFunc(events, isForInstall)
	mayAffectTraffic := func(match []string) bool {
		kinds := editedKinds(match[1])
		return len(kinds) == 0 || slices.ContainsFunc(kinds, func(kind string) bool { return !harmlessKind.MatchString(kind) })
	}
	switch {
	case changesMesh.MatchString(commandLine):
		s.dependsOn(effect.Problem("a hook that configures Istio changed, but mesh-audit does not run hooks."), hook)
	case !onlyCleansUp && slices.ContainsFunc(kubectlEdit.FindAllStringSubmatch(commandLine, -1), mayAffectTraffic):
		s.unanalyzed = append(s.unanalyzed, Unanalyzed{
			Object: s.object, Subject: "a hook that deletes or modifies resources", Digest: source.Digest(commandLine), OnlyNew: true,
			Reason: effect.Problem("mesh-audit does not run hooks.").Next("Make the edit in the manifests, or check its effect."),
		})
	case !onlyCleansUp && s.appliesUnreadRules(commandLine):
		s.unanalyzed = append(s.unanalyzed, Unanalyzed{
			Object: s.object, Subject: "a hook that applies routes or policies", Digest: source.Digest(commandLine), OnlyNew: true,
			Reason: effect.Problem("mesh-audit does not run hooks.").Next("Add the hook's manifests " + effect.ToInput + "."),
		})
	default:
		s.warnIfNew("A hook was added or changed. mesh-audit does not run hooks, so check that it does not affect traffic.", hook)
	}
}

// appliesUnreadRules reports whether a command applies a route or policy from its own text, or from a local file outside the input.
func (s *step) appliesUnreadRules(commandLine string) bool {
	if !kubectlApply.MatchString(commandLine) {
		return false
	}
	if declaresRule.MatchString(commandLine) {
		return true
	}
	dir := s.entry.path.Root().Join(s.object.Source.File).Dir()
	var words []string
	for _, match := range manifestFlag.FindAllStringSubmatch(commandLine, -1) {
		words = append(words, match[1])
	}
	for _, at := range existingPaths(dir, words) {
		if slices.ContainsFunc(filesBelow(at), s.isUnreadRule) {
			return true
		}
	}
	return false
}

func (s *step) isUnreadRule(file source.Path) bool {
	if !IsManifestName(file.Base()) || slices.ContainsFunc(s.entries, func(e *entry) bool { return e.path.Contains(file) }) {
		return false
	}
	text, _ := file.Read() // an unreadable file has no resources
	return slices.ContainsFunc(documentsIn(text), func(doc document) bool { return doc.role == trafficRule })
}
