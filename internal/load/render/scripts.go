package render

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
)

var (
	helmInstall     = regexp.MustCompile(`(?m)^[^\n#"']*\bhelm +(?:upgrade|install) +((?:.*\\\r?\n)*.*)`)
	shellAssignment = regexp.MustCompile(`(?m)^[ \t]*(?:export +)?(\w+) *[?:]?= *["']?(?:\$\{\w+:?-)?([\w.-]+)\}?["']?[ \t]*$`)
	shellVariable   = regexp.MustCompile(`\$[{(]?(\w+)[})]?`)
	arrayAssignment = regexp.MustCompile(`(?ms)^[ \t]*(?:local +)?(\w+)=\((.*?)\)[ \t]*$`)
	arrayReference  = regexp.MustCompile(`\$\{(\w+)\[@\]\}`)
	// unknownDirectory matches the start of a path that leads to the repository or to the script.
	unknownDirectory = regexp.MustCompile(`^(\$[^/]*/|\.\.?/)+`)
	// switchSetting matches a --set argument that cannot be a credential.
	switchSetting = regexp.MustCompile(`^([\w-]+(?:\.[\w-]+)*)=(true|false)$`)
	flagSpellings = strings.NewReplacer(`"`, "", `'`, "", `\`, " ", "--namespace=", "-n ", "--values=", "-f ", "--set=", "--set ")
)

// scriptInstallers finds the helm commands that install one of the charts. Variables have the first value that the script assigns.
func scriptInstallers(file source.Path, text string, charts []source.Path) (out []Installer) {
	if !strings.Contains(text, "helm ") {
		return nil
	}
	variables, arrays := map[string]string{}, map[string]string{}
	for _, match := range shellAssignment.FindAllStringSubmatch(text, -1) {
		variables[match[1]] = cmp.Or(variables[match[1]], match[2])
	}
	for _, match := range arrayAssignment.FindAllStringSubmatch(text, -1) {
		arrays[match[1]] = cmp.Or(arrays[match[1]], withoutComments(match[2]))
	}
	for _, match := range helmInstall.FindAllStringSubmatchIndex(text, -1) {
		line := arrayReference.ReplaceAllStringFunc(text[match[2]:match[3]], func(reference string) string {
			return " " + arrays[arrayReference.FindStringSubmatch(reference)[1]] + " "
		})
		line = shellVariable.ReplaceAllStringFunc(line, func(reference string) string {
			value := variables[shellVariable.FindStringSubmatch(reference)[1]]
			if value == "true" || value == "false" { // usually the default of one of the script's options
				return reference
			}
			return cmp.Or(value, reference)
		})
		if installer, found := parseHelmCommand(file, strings.Fields(flagSpellings.Replace(line)), charts); found {
			installer.Source = result.Source{File: file.String(), Line: 1 + strings.Count(text[:match[0]], "\n")}
			out = append(out, installer)
		}
	}
	return out
}

// parseHelmCommand keeps only the Boolean --set flags, because the others can contain credentials.
func parseHelmCommand(script source.Path, args []string, charts []source.Path) (_ Installer, found bool) {
	var chart source.Path
	var flags []string
	var switches helm.Values
	release, isComplete := &DeclaredRelease{}, true
	for i := 1; i < len(args); i++ {
		relative := path.Clean(unknownDirectory.ReplaceAllString(args[i], ""))
		places := []source.Path{script.Root().Join(relative), script.Dir().Join(relative)}
		known := slices.IndexFunc(charts, func(c source.Path) bool { return c.From(c.Root()) == relative || c == places[1] })
		switch previous := args[i-1]; {
		case previous == "-n" || previous == "--namespace":
			release.Namespace = namespaceName.FindString(args[i])
			flags = append(flags, "--namespace", cmp.Or(release.Namespace, "NAMESPACE"))
		case previous == "-f" || previous == "--values":
			if at := slices.IndexFunc(places, source.Path.IsFile); at >= 0 {
				relative = places[at].String()
				release.Values = append(release.Values, DeclaredValues{File: relative})
			} else {
				isComplete = false
			}
			flags = append(flags, "--values", relative)
		case previous == "--set":
			for setting := range strings.SplitSeq(args[i], ",") {
				if m := switchSetting.FindStringSubmatch(setting); m != nil && switches.Set(helm.Parameter{Name: m[1], Value: m[2]}) == nil {
					flags = append(flags, "--set", setting)
				}
			}
		case known >= 0 && chart.IsZero() && !slices.Contains([]string{"--install", "-i"}, previous):
			chart, release.Name = charts[known], cmp.Or(namespaceName.FindString(previous), charts[known].Base())
		}
	}
	if chart.IsZero() {
		return Installer{}, false
	}
	if release.Chart = chart.String(); len(switches.Merged) > 0 {
		release.Values = append(release.Values, DeclaredValues{Inline: switches.Merged})
	}
	installer := Installer{
		Tool: "a script", Command: shell.Join(append([]string{"helm", "template", release.Name, release.Chart}, flags...)...),
		namespaces: map[string]string{chart.Key(): release.Namespace},
	}
	if isComplete && release.Namespace != "" {
		installer.Release = release
	}
	return installer, true
}

// compareWithSettings reports whether the settings file declares the chart that a script installs. The settings are then analyzed,
// so an edit that makes the script differ from them is not.
func (r *run) compareWithSettings(installer Installer) (isDeclared bool) {
	scripted, agrees := installer.Release, false
	for _, e := range r.entries {
		if e.kind != releaseEntry || installer.Source.Line == 0 {
			continue
		}
		if _, sameChart := installer.namespaces[e.path.Join(e.release.Chart).Key()]; sameChart {
			isDeclared, agrees = true, agrees || scripted != nil && e.hasValuesOf(scripted)
		}
	}
	if isDeclared && !agrees {
		object := fileRef(installer.Source.File)
		object.Source = installer.Source
		r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, Unanalyzed{
			Object: object, Subject: "A helm command", Digest: installer.Command, OnlyNew: true,
			Reason: "It differs from the \"releases\" list in .mesh-audit.yaml. Update the list to match: " + installer.Command,
		})
	}
	return isDeclared
}

// hasValuesOf reports whether a declared release has the namespace, the values files and the switches of a script's release.
func (e *entry) hasValuesOf(scripted *DeclaredRelease) bool {
	summarize := func(values []DeclaredValues, locate func(string) string) (files []string, inline helm.Values) {
		for _, v := range values {
			if inline.Merge(v.Inline); v.File != "" {
				files = append(files, locate(v.File))
			}
		}
		return files, inline
	}
	files, inline := summarize(e.release.Values, func(name string) string { return e.path.Join(name).String() })
	wanted, switches := summarize(scripted.Values, path.Clean)
	declared := source.Digest(inline.Merged)
	inline.Merge(switches.Merged)
	return e.release.Namespace == scripted.Namespace && slices.Equal(files, wanted) && source.Digest(inline.Merged) == declared
}

// isInstalledByTool reports whether a script, helmfile or Zarf package installs the step's chart.
func (s *step) isInstalledByTool() bool {
	return slices.ContainsFunc(s.out.Summary.Installers, func(i Installer) bool {
		_, found := i.namespaces[s.entry.path.Key()]
		return found
	})
}
