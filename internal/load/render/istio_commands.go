package render

import (
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var (
	testCluster     = textscan.MustCompile(`\bkind(-action| +(create|load))|\bsetup-kind\b|\bk3d\b|\bminikube\b`)
	istioctlInstall = textscan.MustCompile(`\bistioctl +(?:install|upgrade)\b((?:.*\\\r?\n)*.*)`)
)

// collectIstioCommands records the flags with which scripts install the parts of Istio that no release of the environment provides.
// The covered commands are already compared with the settings.
func (r *run) collectIstioCommands(covered []Installer) {
	for _, script := range r.tooling {
		name := script.From(script.Root())
		if !isScriptPath(name) {
			continue
		}
		data, _ := script.Read() // the file is only a hint
		code := withoutComments(string(data))
		if !strings.Contains(code, "istio") || testCluster.MatchString(code) {
			continue
		}
		record := func(subject string, values []value) {
			r.recordValues(consumer{name: subject, owner: name + " " + subject, isIstio: true, reads: func(value) bool { return true }}, values)
		}
		for _, command := range scriptInstallers(script, string(data), nil) {
			isCovered := slices.ContainsFunc(covered, func(i Installer) bool { return i.Source == command.Source })
			isAnalyzed := isCovered || r.installsIstio(path.Base(command.known.Chart), command.known.Name)
			subject := "Helm release " + command.known.Name
			removal := Unanalyzed{Object: fileRef(script.String()), Subject: subject, Digest: source.Digest(subject), OnlyExisting: true}
			if !isAnalyzed {
				removal.Reason = effect.Problem("it installs a part of Istio.").Next(renderOrExclude)
			}
			r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, removal)
			if isAnalyzed {
				continue
			}
			// A values file without a release is reported as a release of its own.
			inValuesFile := func(v value) bool {
				return v.at.File != script.String() && release.IsValuesFileName(path.Base(v.at.File))
			}
			record(subject, slices.DeleteFunc(r.valuesOf(&command, false), inValuesFile))
		}
		if commands := istioctlInstall.FindAllStringSubmatch(code, -1); commands != nil && !r.installsIstio("istiod", "") {
			record("istioctl", istioctlValues(script, commands))
		}
	}
}

// installsIstio reports whether the environment has a release of one of Istio's charts. Only gateways need the same name.
func (r *run) installsIstio(chart, name string) bool {
	return slices.ContainsFunc(r.out.Releases, func(other release.Release) bool {
		return path.Base(other.Chart) == chart && (chart != "gateway" || other.Name == name)
	})
}

// istioctlValues returns the arguments of -f and --set, which have Helm's syntax.
func istioctlValues(script source.Path, commands [][]string) (values []value) {
	at := result.Source{File: script.String()}
	for _, match := range commands {
		command := parseHelmCommand(script, match[1])
		for _, file := range command.Values {
			values = append(values, value{Content: file.File, at: at})
		}
		for _, p := range slices.Concat(command.set, command.computed) {
			for _, v := range append(assignmentsOf(p, script), value{Content: p.Value, at: at}) {
				v.Path, v.Names = nil, helm.SplitPath(p.Name)
				values = append(values, v)
			}
		}
	}
	return values
}
