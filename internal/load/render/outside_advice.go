package render

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// OutsideAdvice has the facts about a check that the next step for a file outside the environments depends on.
type OutsideAdvice struct {
	// SettingsFile is a path from the repository's root.
	SettingsFile string
	Environments []string
	// HasGenerator reports that the command of --render replaces the paths of the environments.
	HasGenerator bool
	// Unused has the unused files of all environments, one of which might already read a file's kustomization.
	Unused []UnusedFile
}

// nextStep returns one step for all unchecked files, because a report prints only the first.
// The step includes the new Services and workloads among the unassigned files. Without them, a correct route would fail.
func (a *OutsideAdvice) nextStep(unchecked, unassigned []UnusedFile) string {
	files := slices.Concat(unchecked, withBackends(unassigned))
	premise, subject := "If it is deployed, ", "it"
	if slices.ContainsFunc(files, func(file UnusedFile) bool { return file.Name != files[0].Name }) {
		premise, subject = "If the files are deployed, ", "them"
	}
	step := a.inclusionStep(files, subject)
	if !slices.ContainsFunc(files, func(file UnusedFile) bool { return len(file.inclusions) > 0 }) {
		step = "check that no request depends on " + subject + ", and accept the deletion with --accept REASON."
	}
	return premise + step + " Otherwise, add " + subject + ` to "exclude", on the target branch first if the check uses --settings-from base.`
}

// BackendStep says how to check the unassigned files that define the Service for a missing host. It returns "" if there are none.
// The other files of their directories are included, because they can have the workloads.
func (a *OutsideAdvice) BackendStep(unassigned []UnusedFile, missingHosts []string) string {
	directories := map[string]bool{}
	for _, file := range withBackends(unassigned) {
		if slices.ContainsFunc(missingHosts, file.mayDefineService) {
			directories[path.Dir(file.Name)] = true
		}
	}
	if len(directories) == 0 {
		return ""
	}
	isUnrelated := func(file UnusedFile) bool {
		return !directories[path.Dir(file.Name)] && (!file.addsBackend || len(file.services) > 0)
	}
	files := slices.DeleteFunc(slices.Clone(unassigned), isUnrelated)
	return "If a new file outside the environments defines the missing Service, " + a.inclusionStep(files, "it")
}

// isRendered reports a file of a kustomization or chart, which can add a prefix or suffix, and replace the namespace.
func (file UnusedFile) isRendered() bool {
	return slices.ContainsFunc(file.inclusions, func(in inclusion) bool { return in.method != addManifests })
}

func (file UnusedFile) mayDefineService(host string) bool {
	name, rest, _ := strings.Cut(host, ".")
	namespace, _, _ := strings.Cut(rest, ".")
	return host != "" && slices.ContainsFunc(file.services, func(id source.ID) bool {
		if file.isRendered() || id.Name == "" {
			return strings.Contains(name, id.Name)
		}
		return id.Name == name && (id.Namespace == "" || namespace == "" || id.Namespace == namespace)
	})
}

// MoveStep says how to check a removed resource that one of some unassigned files now has. It returns "" if none has it.
func (a *OutsideAdvice) MoveStep(unassigned []UnusedFile, removed result.Ref) string {
	kind, _, _ := strings.Cut(removed.Kind, ".")
	for _, file := range unassigned {
		isSame := func(doc document) bool {
			isElsewhere := !file.isRendered() && doc.id.Namespace != "" && doc.id.Namespace != removed.Namespace
			return doc.form != asModifier && doc.id.Kind == kind && doc.id.Name == removed.Name && !isElsewhere
		}
		if len(file.inclusions) > 0 && file.outside != nil && slices.ContainsFunc(file.outside.added, isSame) {
			return "If " + kind + " " + removed.Name + " has only moved to " + file.Name + ", " + a.inclusionStep(unassigned, "it")
		}
	}
	return ""
}

func withBackends(files []UnusedFile) []UnusedFile {
	return slices.DeleteFunc(slices.Clone(files), func(file UnusedFile) bool { return !file.addsBackend })
}

// inclusionStep completes a sentence. The subject is a pronoun for the files.
func (a *OutsideAdvice) inclusionStep(files []UnusedFile, subject string) string {
	if a.HasGenerator {
		return "make the command of --render print " + subject + ", or add " + subject + " with -f."
	}
	inclusions := withApplications(a.simplestInclusions(files))
	step := strings.Join(a.describe(inclusions), ", and ") + "."
	switch {
	case !slices.ContainsFunc(inclusions, inclusion.editsSettings):
	case len(a.Environments) > 1:
		step = "edit the environments in " + a.SettingsFile + ": " + step
	default:
		step = "edit the environment in " + a.SettingsFile + ": " + step
	}
	if slices.ContainsFunc(files, lacksNamespace) {
		step += ` For the manifests without a namespace, also set "namespace".`
	}
	return step
}

// lacksNamespace reports a plain manifest whose route or policy would be checked in the environment's default namespace.
func lacksNamespace(file UnusedFile) bool {
	isPlain := slices.ContainsFunc(file.inclusions, func(in inclusion) bool {
		if in.application != nil && !in.application.directories[path.Dir(file.Name)].IsZero() {
			return true
		}
		return in.method == addManifests && slices.Contains([]string{file.Name, path.Dir(file.Name)}, in.path.String())
	})
	return isPlain && file.outside != nil && slices.ContainsFunc(file.outside.added, func(doc document) bool {
		return doc.role == trafficRule && doc.id.Namespace == "" && doc.id.Kind != "GatewayClass"
	})
}

// simplestInclusions prefers the environment that needs no new setting.
func (a *OutsideAdvice) simplestInclusions(files []UnusedFile) (all []inclusion) {
	simple := map[string][]inclusion{}
	for _, other := range slices.Backward(a.Unused) {
		if len(other.inclusions) > 0 && !slices.ContainsFunc(other.inclusions, inclusion.editsSettings) {
			simple[other.Name] = other.inclusions
		}
	}
	for _, file := range files {
		inclusions, isSimple := simple[file.Name]
		if !isSimple {
			inclusions = file.inclusions
		}
		all = append(all, inclusions...)
	}
	return all
}

// withApplications adds the directories of each new application once, in no particular order.
func withApplications(inclusions []inclusion) []inclusion {
	all := slices.Clone(inclusions)
	isAdded := map[*newApplication]bool{}
	for _, in := range inclusions {
		if in.application == nil || isAdded[in.application] {
			continue
		}
		isAdded[in.application] = true
		for _, dir := range in.application.directories {
			all = append(all, inclusion{method: addManifests, path: dir})
		}
	}
	return all
}

func (in inclusion) editsSettings() bool {
	return in.method != listInKustomization && in.method != renderTemplate
}

// environmentOf returns a phrase for the environment that a path is named after, or "".
// In one environment, the variants of an application would replace each other's resources and hide their faults.
func (a *OutsideAdvice) environmentOf(in inclusion) string {
	elements := strings.Split(in.path.From(a.settingsDirectory(in.path)), "/")
	for _, element := range slices.Backward(elements) {
		isConfigured := slices.Contains(a.Environments, element)
		isOverlay := in.path.Dir().Base() == "overlays" || isConventional(element)
		isVariant := in.hasSiblings && isOverlay && element == in.path.Base()
		switch {
		case isConfigured && len(a.Environments) == 1:
			return ""
		case isConfigured:
			return " in environment " + element
		case isVariant, slices.Contains(commonEnvironments, element):
			return ", each only in the existing environment that deploys it" // a new environment has no base to compare with
		}
	}
	return ""
}

func (a *OutsideAdvice) settingsDirectory(inTree source.Path) source.Path {
	return inTree.Root().Join(path.Dir(a.SettingsFile))
}

// describe returns one clause for each setting or kustomization to edit. It omits no path.
func (a *OutsideAdvice) describe(inclusions []inclusion) (clauses []string) {
	type edit struct {
		method inclusionMethod
		place  string // a phrase for the kustomization or environment
	}
	paths := map[edit][]string{}
	for _, in := range inclusions {
		key, name := edit{in.method, a.environmentOf(in)}, in.path.From(a.settingsDirectory(in.path))
		if in.method == listInKustomization {
			key.place = " in " + in.kustomization.String()
			name = in.path.From(in.kustomization.Dir())
		}
		paths[key] = append(paths[key], name)
	}
	byMethod := func(a, b edit) int { return cmp.Or(cmp.Compare(a.method, b.method), cmp.Compare(a.place, b.place)) }
	for _, key := range slices.SortedFunc(maps.Keys(paths), byMethod) {
		names := strings.Join(slices.Compact(slices.Sorted(slices.Values(paths[key]))), ", ")
		switch key.method {
		case listInKustomization:
			clauses = append(clauses, "list "+names+key.place)
		case addKustomization:
			clauses = append(clauses, "add "+names+` to "kustomize"`+key.place)
		case addChart:
			clauses = append(clauses, "add "+names+` to "releases"`+key.place+", as a chart with its name, namespace and values")
		case addIstiodValues:
			clauses = append(clauses, "add istiod's chart to \"releases\""+key.place+", with the values in "+names)
		case addManifests:
			clauses = append(clauses, "add "+names+` to "filename"`+key.place)
		case renderTemplate:
			clauses = append(clauses, "render "+names+" with --render COMMAND")
		}
	}
	return clauses
}
