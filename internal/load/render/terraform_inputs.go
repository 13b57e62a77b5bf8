package render

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/render/terraform"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var (
	variableFile = regexp.MustCompile(`\.tfvars(\.json)?$|terragrunt\.hcl$`)
	variableFlag = textscan.MustCompile(`(?:-var[ =]+["']?|\bTF_VAR_)([A-Za-z_]\w*) *[=:] *(\S+)`)
	// meshResourceType matches the resources of Terraform's Kubernetes provider that requests depend on.
	meshResourceType = regexp.MustCompile(`^kubernetes_(service|ingress|network_policy|deployment|stateful_set)(_v1)?$`)
	meshLabel        = regexp.MustCompile(`istio-injection|istio\.io/`)
)

// collectTerraform records what feeds Terraform's mesh resources and releases, except the literals that the installers cover.
func (r *run) collectTerraform(ctx context.Context, covered []Installer) {
	paths, texts := r.terraformFiles()
	if texts == nil {
		return
	}
	found, err := terraform.FindDependencies(ctx, r.Pool, texts)
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		r.out.Summary.referenced.add(paths[name].Key(), compared)
		switch problem := found.Invalid[name]; {
		case err != nil:
			r.recordUnevaluatedFiles([]source.Path{paths[name]}, effect.Problem("cannot read the Terraform modules: %v.", err).Next(useRender))
		case problem != "" && (terraform.MayDeploy.MatchString(texts[name]) || variableFile.MatchString(name)):
			r.recordUnevaluatedFiles([]source.Path{paths[name]},
				effect.Problem("it is not valid: %s.", strings.TrimSuffix(problem, ".")).Next("Correct the file."))
		}
	}
	for i := range found.Resources {
		from := &found.Resources[i]
		module := paths[from.Source.File].Dir()
		if from.Type != "helm_release" {
			r.recordTerraformResource(from, module, found.Suppliers)
			continue
		}
		var literals *DeclaredRelease
		if at := slices.IndexFunc(covered, func(i Installer) bool { return i.Source == from.Source }); at >= 0 {
			literals = covered[at].Release
		}
		r.recordTerraformRelease(from, module, found.Suppliers, literals)
	}
	r.recordVariableFileFlags()
}

var variableFileFlag = regexp.MustCompile(`-var-file[ =]+["']?([^\s"']+)`)

// recordVariableFileFlags detects that no script passes a variable file any longer, although the file feeds mesh resources.
func (r *run) recordVariableFileFlags() {
	summary := &r.out.Summary
	for _, script := range r.tooling {
		text, _ := script.Read() // an unreadable file counts as empty
		for _, match := range variableFileFlag.FindAllStringSubmatch(withoutComments(string(text)), -1) {
			name := unknownDirectory.ReplaceAllString(match[1], "")
			part := Unanalyzed{Object: fileRef(script.String()), Subject: "the variable file " + name, Digest: name, OnlyExisting: true}
			if slices.ContainsFunc(summary.Unanalyzed, func(p Unanalyzed) bool { return strings.HasSuffix("/"+p.Object.Name, "/"+name) }) {
				part.Reason = effect.Message{}.Next(useRender)
			}
			summary.Unanalyzed = append(summary.Unanalyzed, part)
		}
	}
}

// terraformFiles returns the modules, and the files and scripts that assign variables.
// It returns nil if they deploy nothing to Kubernetes.
func (r *run) terraformFiles() (paths map[string]source.Path, texts map[string]string) {
	mayDeploy := slices.ContainsFunc(r.tooling, func(file source.Path) bool {
		if !terraform.IsSource(file.Base()) {
			return false
		}
		text, _ := file.Read() // nothing is known to deploy an unreadable file
		return terraform.MayDeploy.Match(text)
	})
	if !mayDeploy {
		return nil, nil
	}
	paths, texts = map[string]source.Path{}, map[string]string{}
	for _, file := range r.tooling {
		data, _ := file.Read() // an unreadable file counts as empty
		name, text := file.String(), strings.ReplaceAll(string(data), "\r\n", "\n")
		isScript := !terraform.IsSource(name) && !variableFile.MatchString(name)
		if isScript {
			text = assignedVariables(text)
		}
		if !strings.Contains(name, ".terraform/") && (!isScript || text != "" || bytes.Contains(data, []byte("terraform"))) {
			paths[name], texts[name] = file, text
		}
	}
	return paths, texts
}

// assignedVariables converts the variables that a script passes to Terraform to a variable file. Only their identity is kept.
func assignedVariables(script string) string {
	assigned := map[string][]string{}
	for _, match := range variableFlag.FindAllStringSubmatch(withoutComments(script), -1) {
		assigned[match[1]] = append(assigned[match[1]], match[2])
	}
	var out strings.Builder
	for _, name := range slices.Sorted(maps.Keys(assigned)) {
		fmt.Fprintf(&out, "%s = %q\n", name, source.Digest(assigned[name]))
	}
	return out.String()
}

func valueOf(in *terraform.Input) value {
	return value{Path: in.Path, Names: in.Names, Content: strings.TrimSpace(source.Significant(in.Text)), at: in.Source}
}

// recordSupplied compares each supplier separately, so that a new variable file or module call is not an edit.
func (r *run) recordSupplied(c consumer, suppliers []string, values map[string][]value) {
	for _, name := range suppliers {
		supplied := c
		supplied.owner += "/" + name
		r.recordValues(supplied, values[name])
	}
}

// recordTerraformResource records a block other than a release, if it defines a mesh resource or applies a file with one.
func (r *run) recordTerraformResource(from *terraform.Resource, module source.Path, suppliers []string) {
	definesTraffic, affectsMesh := false, meshResourceType.MatchString(from.Type)
	for i := range from.Inputs {
		in := &from.Inputs[i]
		definesTraffic = definesTraffic || mentionsTrafficAPI.MatchString(in.Text)
		affectsMesh = affectsMesh || meshLabel.MatchString(strings.Join(in.Names, " ")) ||
			slices.ContainsFunc(mentionedPaths(module, in.Text), hasMeshResources)
	}
	inputs := from.Inputs
	if !definesTraffic && !affectsMesh {
		inputs = istioArguments(from)
	}
	values := map[string][]value{}
	for _, in := range inputs {
		if v := valueOf(&in); !v.isInert(false) {
			values[in.Supplier] = append(values[in.Supplier], v)
		}
	}
	if len(values) == 0 {
		return
	}
	part := Unanalyzed{Object: fileRef(from.Source.File), Digest: source.Digest(values[""]), Reason: generatesTraffic, code: unevaluatedCode}
	part.OnlyExisting = !definesTraffic
	part.Object.Source = from.Source
	r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, part)
	c := consumer{name: "Terraform resource " + from.Type + "." + from.Name, reads: func(value) bool { return true }}
	c.owner = module.Base() + "/" + c.name
	r.recordSupplied(c, suppliers, values)
	r.recordCallers(c, from)
}

// istioArguments returns the inputs with which a module from another repository appears to install Istio.
func istioArguments(call *terraform.Resource) []terraform.Input {
	at := slices.IndexFunc(call.Inputs, func(in terraform.Input) bool { return slices.Equal(in.Names, []string{"module", "source"}) })
	switch {
	case at < 0 || strings.HasPrefix(call.Inputs[at].Text, "."):
		return nil
	case strings.Contains(call.Inputs[at].Text, "istio"):
		return call.Inputs
	}
	return slices.DeleteFunc(slices.Clone(call.Inputs), func(in terraform.Input) bool {
		return !strings.Contains(strings.Join(in.Names, " "), "istio")
	})
}

// recordCallers detects the removal of a module call, which destroys the module's resources.
func (r *run) recordCallers(c consumer, from *terraform.Resource) {
	for i := range from.Callers {
		r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, Unanalyzed{
			Object: fileRef(from.Source.File), Subject: "a module call for " + c.name, Digest: source.Digest(c.name, i), OnlyExisting: true,
			Reason: effect.Message{}.Next(useRender),
		})
	}
}

// recordTerraformRelease records a helm_release. literals is nil unless the release's evaluated values are compared already.
func (r *run) recordTerraformRelease(from *terraform.Resource, module source.Path, suppliers []string, literals *DeclaredRelease) {
	var chart source.Path
	location := strings.Join(from.Chart, " ")
	for _, at := range mentionedPaths(module, location) {
		for _, dir := range []source.Path{at, at.Join(from.Chart[0])} { // the repository can be a directory
			if helm.IsChart(dir) {
				chart = dir
			}
		}
	}
	isIstio := chart.IsZero() && strings.Contains(location, "istio")
	c := r.releaseConsumer(from.Name, chart, isIstio)
	c.owner += "/" + module.Base()
	if chart.IsZero() && !isIstio { // as for other unavailable charts, only routes and policies count
		c.reads = func(v value) bool {
			text := fmt.Sprint(v.Path, v.Content)
			return slices.ContainsFunc(v.Path, policyValue.MatchString) || strings.Contains(text, "istio") || meshAPI.MatchString(text)
		}
	} else {
		r.recordCallers(c, from)
		r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, r.removalOf(c, from))
	}
	var known valuePaths
	if literals != nil {
		_, inline := literals.significantValues(path.Clean)
		for _, v := range valuesBelow(value{}, inline.Merged) {
			if len(v.Path) > 0 {
				known = append(known, v.Path)
			}
		}
	}
	values := map[string][]value{}
	for i := range from.Inputs {
		in := &from.Inputs[i]
		if literals != nil && in.IsEvaluated && (len(in.Path) == 0 || known.overlap(in.Path)) {
			continue
		}
		own := []value{valueOf(in)}
		if len(in.Path)+len(in.Names) == 0 {
			own = valuesInText(in.Source, in.Text)
		}
		values[in.Supplier] = slices.Concat(values[in.Supplier], own, r.valuesInMentionedFiles(valueOf(in), module))
	}
	r.recordSupplied(c, append([]string{""}, suppliers...), values)
}

// removalOf detects that Terraform uninstalls a release. If the settings declare the release, their comparison does.
func (r *run) removalOf(c consumer, from *terraform.Resource) Unanalyzed {
	name := path.Base(strings.Trim(from.Chart[0], `"`))
	part := Unanalyzed{Object: fileRef(from.Source.File), Subject: c.name, Digest: "Terraform installs " + name, OnlyExisting: true}
	if !slices.ContainsFunc(r.Releases, func(d DeclaredRelease) bool { return path.Base(d.Chart) == name }) {
		part.Reason = effect.Message{}.Next(useRender)
	}
	return part
}
