package render

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
)

// Installer is a file that installs Helm charts with a tool whose settings are not evaluated.
type Installer struct {
	Tool    string // "helmfile", "Zarf" or "a script"
	Source  result.Source
	Command string // prints the manifests
	// Release is set if a script shows the namespace and all values files. Its paths are relative to the current directory.
	Release *DeclaredRelease

	namespaces map[string]string // by the key of a local chart's directory; empty if the namespace is unknown
}

// String says what the analysis lacks, and ends with the command.
func (i Installer) String() string {
	return fmt.Sprintf("%s (%s) installs Helm charts with values that mesh-audit does not use. "+
		"List the charts under \"releases\" in .mesh-audit.yaml, or render them and pass the output to -f: %s", i.Tool, i.Source, i.Command)
}

var (
	helmfilePath = regexp.MustCompile(`(^|/)(helmfile[^/]*\.ya?ml|helmfile\.d/[^/]*\.ya?ml)(\.gotmpl)?$`)
	scriptPath   = regexp.MustCompile(`(?i)(\.(sh|bash|mk)|(^|/)(makefile|justfile|taskfile[^/]*|\.gitlab-ci\.yml)|/workflows/[^/]*)$`)
	// infrastructurePath matches the files that can install Istio or enable a managed add-on.
	infrastructurePath = regexp.MustCompile(`\.(tf|tofu|tfvars|bicep|env)$`)
)

// noteTooling remembers a file that might install charts.
func (r *run) noteTooling(at, top source.Path) {
	name := at.From(at.Root())
	if (helmfilePath.MatchString(name) || scriptPath.MatchString(name) || infrastructurePath.MatchString(name) || at.Base() == "zarf.yaml") &&
		!r.excluded(top, at) && !isBelowAny(at, testDirectories) && !isBelowAny(at, sampleDirectories) {
		r.tooling = append(r.tooling, at)
	}
}

// findInstallers reports a script only for the first command that installs each chart that was found in a directory.
func (r *run) findInstallers() (out []Installer) {
	var charts []source.Path
	for _, e := range r.entries {
		if e.kind == chartEntry && !e.named {
			charts = append(charts, e.path)
		}
	}
	// Scripts for CI come last, because they often only reinstall a chart.
	for _, file := range slices.SortedStableFunc(slices.Values(r.tooling), func(a, b source.Path) int {
		return falseFirst(isTestPath(a), isTestPath(b))
	}) {
		name := file.From(file.Root())
		isScript := scriptPath.MatchString(name)
		if infrastructurePath.MatchString(name) || isScript && len(charts) == 0 {
			continue
		}
		text, _ := file.Read() // the file is only a hint
		at := result.Source{File: file.String()}
		switch {
		case isScript:
			for _, installer := range scriptInstallers(file, string(text), charts) {
				if !slices.ContainsFunc(out, installer.repeats) {
					out = append(out, installer)
				}
			}
		case file.Base() == "zarf.yaml":
			command := "zarf dev inspect manifests " + shell.Quote(file.Dir().String())
			out = append(out, Installer{"Zarf", at, command, nil, chartNamespaces(file, text)})
		default:
			out = append(out, Installer{"helmfile", at, "helmfile --file " + shell.Quote(at.File) + " template", nil, chartNamespaces(file, text)})
		}
	}
	return out
}

func (i Installer) repeats(earlier Installer) bool {
	for chart := range i.namespaces {
		if _, found := earlier.namespaces[chart]; found {
			return true
		}
	}
	return false
}

var namespaceName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// chartNamespaces reads the local charts of a helmfile or Zarf package.
func chartNamespaces(file source.Path, text []byte) map[string]string {
	type chart struct{ Chart, LocalPath, Namespace string }
	out := map[string]string{}
	for _, doc := range source.Cut(file.String(), text) {
		var content struct {
			Releases   []chart
			Components []struct{ Charts []chart }
		}
		_ = doc.Decode(&content) // a template has no known releases
		for _, component := range content.Components {
			content.Releases = append(content.Releases, component.Charts...)
		}
		for _, c := range content.Releases {
			if key := file.Dir().Join(cmp.Or(c.LocalPath, c.Chart)).Key(); out[key] == "" {
				out[key] = namespaceName.FindString(c.Namespace)
			}
		}
	}
	return out
}

// VersionHint is an Istio version that a file outside the manifests mentions.
type VersionHint struct {
	Version string
	Source  result.Source
}

var versionMention = regexp.MustCompile(`(?i)istio[_-]?(?:chart[_-]?)?version\b[^\n\d]{0,40}(1\.\d\d\.\d+)|` + // a variable
	`\bistiod\b[^{}]{0,200}?version[ ="]+(1\.\d\d\.\d+)|` + // a helm command or a Terraform helm_release
	`\basm-(1-\d\d)["']`) // a revision of the AKS add-on

// versionHints returns the first mention of each version.
func (r *run) versionHints() (out []VersionHint) {
	for _, file := range r.tooling {
		data, _ := file.Read() // the file is only a hint
		text := withoutComments(string(data))
		if !strings.Contains(strings.ToLower(text), "istio") {
			continue
		}
		for _, match := range versionMention.FindAllStringSubmatchIndex(text, -1) {
			version := string(versionMention.ExpandString(nil, "$1$2$3", text, match))
			if strings.Contains(version, "-") {
				version = strings.Replace(version, "-", ".", 1) + ".0"
			}
			if !slices.ContainsFunc(out, func(known VersionHint) bool { return known.Version == version }) {
				out = append(out, VersionHint{version, result.Source{File: file.String(), Line: 1 + strings.Count(text[:match[1]], "\n")}})
			}
		}
	}
	return out
}
