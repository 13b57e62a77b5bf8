package render

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Installer is a file that installs Helm charts with a tool whose settings are not evaluated.
type Installer struct {
	Tool    string // "Terraform", "Skaffold", "Zarf" or "a script"
	Source  result.Source
	Command string // prints the manifests
	// Release is set if the file shows the namespace and all values files. Its paths are relative to the current directory.
	Release *DeclaredRelease
	IsIstio bool // it installs one of Istio's published charts instead of a local one
	// Variants install the same chart in different environments, by name. If there are any, they include this installer.
	Variants map[string]*Installer

	known      *DeclaredRelease  // what the file shows of the release; nil for Zarf
	chart      source.Path       // zero unless the chart is local
	repeated   []Installer       // the later commands for the same release, except those of tests
	computed   []helm.Parameter  // see literalRelease
	namespaces map[string]string // by the key of a local chart's directory; empty if the namespace is unknown
}

// String says what the analysis lacks, and ends with the command.
func (i Installer) String() string {
	return fmt.Sprintf("%s (%s) installs Helm charts with values that mesh-audit does not use. "+
		"List the charts under \"releases\" in .mesh-audit.yaml, or render them and add the output to the input: %s", i.Tool, i.Source, i.Command)
}

// isScriptPath reports a shell script, a build file or a CI job. It runs for every file of a repository, where a pattern is too slow.
func isScriptPath(name string) bool {
	dir, base := path.Split(strings.ToLower(name))
	isKnownName := slices.Contains([]string{"makefile", "justfile", ".gitlab-ci.yml"}, base) || strings.HasPrefix(base, "taskfile")
	return isKnownName || slices.Contains([]string{".sh", ".bash", ".mk"}, path.Ext(base)) || strings.HasSuffix(dir, "/workflows/")
}

// infrastructureName matches the files that can install Istio or enable a managed add-on.
var infrastructureName = regexp.MustCompile(`\.(tf|tofu|tfvars(\.json)?|bicep|env)$|^terragrunt\.hcl$`)

// noteTooling remembers a file that might install charts.
func (r *run) noteTooling(at, top source.Path) {
	if isTooling(at) && !r.excluded(top, at) {
		r.tooling = append(r.tooling, at)
	}
}

func isTooling(at source.Path) bool {
	isKnownName := at.Base() == "zarf.yaml" || skaffoldName.MatchString(at.Base())
	mayInstall := isKnownName || isScriptPath(at.From(at.Root())) || infrastructureName.MatchString(at.Base())
	return mayInstall && !isBelowAny(at, testDirectories) && !isBelowAny(at, sampleDirectories)
}

// findInstallers reports only the first command that installs each release of a chart that was found in a directory.
func (r *run) findInstallers(ctx context.Context) (out []Installer) {
	var charts []source.Path
	for _, e := range r.entries {
		if e.kind == chartEntry && !e.named {
			charts = append(charts, e.path)
		}
	}
	modules, needsReleases := map[source.Path]bool{}, len(charts)+len(r.Releases) > 0 || r.survey != nil
	outside := r.outsideTooling()
	// Scripts for CI come last, because they often only reinstall a chart.
	for _, file := range slices.SortedStableFunc(slices.Values(slices.Concat(r.tooling, outside)), func(a, b source.Path) int {
		return falseFirst(isTestPath(a), isTestPath(b))
	}) {
		if !needsReleases && file.Base() != "zarf.yaml" {
			continue
		}
		text, _ := file.Read() // the file is only a hint
		isOutside, charts := slices.Contains(outside, file), charts
		if isOutside {
			charts = r.declaredCharts()
		}
		var found []Installer
		switch {
		case file.Base() == "zarf.yaml" && !isOutside:
			out = append(out, Installer{
				Tool: "Zarf", Source: result.Source{File: file.String()}, namespaces: zarfNamespaces(file, text),
				Command: "zarf dev inspect manifests " + shell.Quote(file.Dir().String()),
			})
		case skaffoldName.MatchString(file.Base()):
			found = r.skaffoldInstallers(file, text, charts)
		case isScriptPath(file.From(file.Root())):
			found = scriptInstallers(file, string(text), charts)
		case bytes.Contains(text, []byte("helm_release")) && !modules[file.Dir()]:
			found, modules[file.Dir()] = r.terraformInstallers(ctx, file.Dir(), charts), true
		}
		if isOutside {
			found = slices.DeleteFunc(found, func(installer Installer) bool { return !r.isCopied(ctx, &installer) })
		}
		if len(found) > 0 && !infrastructureName.MatchString(file.Base()) && isIgnoredByGit(ctx, file) {
			continue
		}
		for _, installer := range found {
			isCertain := installer.Release != nil && !isTestPath(file)
			repeats := func(earlier Installer) bool { return earlier.known != nil && installer.repeats(&earlier, isCertain) }
			if at := slices.IndexFunc(out, repeats); at >= 0 {
				if out[at].addVariant(installer, isCertain); !isTestPath(file) {
					out[at].repeated = append(out[at].repeated, installer)
				}
			} else if isCertain || !installer.IsIstio {
				out = append(out, installer)
			}
		}
	}
	return out
}

// repeats is also true for a release that is probably the same application in another environment.
func (i Installer) repeats(earlier *Installer, isCertain bool) bool {
	a, b := i.known, earlier.known
	return path.Base(a.Chart) == path.Base(b.Chart) && (a.Chart == b.Chart || i.IsIstio && earlier.IsIstio) &&
		(!isCertain || a.Name == b.Name || isConventional(a.Name) || a.Namespace != b.Namespace && isConventional(a.Namespace))
}

// addVariant records a repeated release that has other values files, or a name such as "prod".
func (i *Installer) addVariant(other Installer, isCertain bool) {
	if i.Release == nil || other.Release == nil || i.Release.digest() == other.Release.digest() {
		return
	}
	files, _ := i.Release.significantValues(path.Clean)
	otherFiles, _ := other.Release.significantValues(path.Clean)
	name := other.distinctWord(i)
	if !isConventional(name) && (!isCertain || slices.Equal(files, otherFiles)) {
		return
	}
	if i.Variants == nil {
		i.Variants = map[string]*Installer{i.distinctWord(&other): new(*i)}
	}
	i.Variants[name] = cmp.Or(i.Variants[name], &other)
}

// distinctWord returns a word of the installer's paths and names that another installer lacks.
func (i *Installer) distinctWord(other *Installer) string {
	wordsOf := func(of *Installer) []string {
		files, _ := of.Release.significantValues(path.Clean)
		return splitWords(strings.Join(append(files, of.Release.Namespace, of.Release.Name, of.Source.File), "/"))
	}
	own := append(slices.DeleteFunc(wordsOf(i), func(word string) bool { return slices.Contains(wordsOf(other), word) }), "default")
	return own[max(slices.IndexFunc(own, isConventional), 0)]
}

// noteUnread reports a file that might install charts, but cannot be evaluated.
func (r *run) noteUnread(name, problem string) {
	text := name + " is not checked: " + problem
	if r.out.Summary.Notes = append(r.out.Summary.Notes, text); r.survey != nil {
		r.survey.Unread = append(r.survey.Unread, text)
	}
}

var namespaceName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// zarfNamespaces reads the local charts of a Zarf package.
func zarfNamespaces(file source.Path, text []byte) map[string]string {
	type chart struct{ LocalPath, Namespace string }
	var content struct{ Components []struct{ Charts []chart } }
	_ = (&source.Document{Text: text}).Decode(&content) // a template has no known charts
	out := map[string]string{}
	for _, component := range content.Components {
		for _, c := range component.Charts {
			key := file.Dir().Join(c.LocalPath).Key()
			out[key] = cmp.Or(out[key], namespaceName.FindString(c.Namespace))
		}
	}
	return out
}

// VersionHint is an Istio version that a file outside the manifests mentions.
type VersionHint struct {
	Version string
	Source  result.Source
}

var versionMention = textscan.MustCompile(`(?i)istio[_-]?(?:chart[_-]?)?version\b[^\n\d]{0,40}(1\.\d\d\.\d+)|` + // a variable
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
			version = strings.Replace(version, "-", ".", 1) // an AKS revision has no patch number
			if !slices.ContainsFunc(out, func(known VersionHint) bool { return known.Version == version }) {
				out = append(out, VersionHint{version, result.Source{File: file.String(), Line: 1 + strings.Count(text[:match[1]], "\n")}})
			}
		}
	}
	return out
}
