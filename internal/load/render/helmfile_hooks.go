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
	kubectlEdit = regexp.MustCompile(`\bkubectl\b[^;&|\n]*?[\s\[](?:delete|patch|replace)\s([^;&|\n]*)`)
	// harmlessKind matches the resources that hooks often clean up, and that route no request.
	harmlessKind = regexp.MustCompile(`(?i)(^|\s)(jobs?|cronjobs?|pods?|po|secrets?|configmaps?|cm|pvcs?|` +
		`persistentvolume\w*|storageclass\w*)(\.\w+)?([\s/\]]|$)`)
)

// recordHook records a helmfile hook, which is never run.
func (s *step) recordHook(hook any) {
	fields, _ := hook.(map[string]any)
	commandLine := fmt.Sprintf("%v %v", fields["command"], fields["args"])
	events, _ := fields["events"].([]any)
	isForInstall := func(event any) bool { return !strings.HasSuffix(fmt.Sprint(event), "uninstall") }
	onlyCleansUp := len(events) > 0 && !slices.ContainsFunc(events, isForInstall)
	mayAffectTraffic := func(match []string) bool { return !harmlessKind.MatchString(match[1]) }
	switch {
	case changesMesh.MatchString(commandLine):
		s.dependsOn(effect.Problem("a hook that configures Istio changed, but mesh-audit does not run hooks."), hook)
	case !onlyCleansUp && slices.ContainsFunc(kubectlEdit.FindAllStringSubmatch(commandLine, -1), mayAffectTraffic):
		s.unanalyzed = append(s.unanalyzed, Unanalyzed{
			Object: s.object, Subject: "a hook that deletes or modifies resources", Digest: source.Digest(commandLine), OnlyNew: true,
			Reason: effect.Problem("mesh-audit does not run hooks.").Next("Make the edit in the manifests, or check its effect."),
		})
	default:
		s.warnIfNew("A hook was added or changed. mesh-audit does not run hooks, so check that it does not affect traffic.", hook)
	}
}
