package render

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/render/terraform"
)

// literalRelease is what a helm command or a Terraform resource shows of a release. init copies it to the settings.
type literalRelease struct {
	DeclaredRelease
	set       []helm.Parameter
	computed  []helm.Parameter                // their values are known only when the script runs
	isPartial bool                            // a whole source of values is unknown
	locate    func(name string) []source.Path // returns the paths that a name might refer to
}

func (r *literalRelease) addFile(name string) {
	places := r.locate(name)
	if at := slices.IndexFunc(places, source.Path.IsFile); at >= 0 {
		name = places[at].String()
	} else {
		r.isPartial = true
	}
	r.Values = append(r.Values, DeclaredValues{File: name})
}

func (r *literalRelease) addInline(values *helm.Values) {
	resolved, err := values.Resolve()
	if r.isPartial = r.isPartial || err != nil; len(resolved) > 0 {
		hideValues(nil, resolved, looksLikeCredential)
		r.Values = append(r.Values, DeclaredValues{Inline: resolved})
	}
}

var publishedIstioChart = regexp.MustCompile(`^(/istio[\w-]*|[^$@]*://[^$@]*istio[^$@]*)/(istiod|gateway|cni|ztunnel)$`)

// installer reports false unless the chart is one of the local charts, or one of Istio's.
func (r *literalRelease) installer(tool string, charts []source.Path) (_ Installer, found bool) {
	out := Installer{Tool: tool, known: &r.DeclaredRelease, computed: r.computed}
	r.Namespace = namespaceName.FindString(r.Namespace)
	places := r.locate(r.Chart)
	at := slices.IndexFunc(places, func(p source.Path) bool {
		return slices.ContainsFunc(charts, func(chart source.Path) bool { return chart.Key() == p.Key() })
	})
	if at >= 0 && r.Chart != "" && r.Repository == "" {
		r.Chart, r.Version, out.namespaces = places[at].String(), "", map[string]string{places[at].Key(): r.Namespace}
		out.chart = places[at]
	} else if out.IsIstio = publishedIstioChart.MatchString(r.Repository + "/" + r.Chart); !out.IsIstio {
		return out, false
	} else if path.Base(r.Chart) != "gateway" {
		r.Namespace = cmp.Or(r.Namespace, "istio-system")
	}
	if notLiteral.MatchString(r.Version) {
		r.Version = ""
	}
	r.Name = cmp.Or(namespaceName.FindString(r.Name), places[0].Base())
	command := []string{"helm", "template", r.Name, r.Chart, "--namespace", cmp.Or(r.Namespace, "NAMESPACE")}
	for _, values := range r.Values {
		if values.File != "" {
			command = append(command, "--values", values.File)
		}
	}
	for _, p := range r.set {
		if p.Value == "true" || p.Value == "false" { // the command is printed, and other values can be credentials
			command = append(command, "--set", p.Name+"="+p.Value)
		}
	}
	r.addInline(&helm.Values{Parameters: r.set})
	if out.Command = shell.Join(command...); !r.isPartial && r.Namespace != "" {
		out.Release = out.known
	}
	return out, true
}

var terraformTemplate = regexp.MustCompile(`templatefile\(\s*"(?:\$\{path\.\w+\}/)?([^"$]+)"`)

func (r *run) terraformInstallers(ctx context.Context, module source.Path, charts []source.Path) (out []Installer) {
	files := map[string]string{}
	for _, file := range module.Join("{*.tf,*.tofu,*.auto.tfvars,terraform.tfvars}").Glob() {
		if isIgnoredByGit(ctx, file) {
			continue
		}
		text, _ := file.Read() // the file is only a hint
		files[file.Base()] = string(text)
		for _, match := range terraformTemplate.FindAllStringSubmatch(string(text), -1) {
			if template, err := module.Join(match[1]).Read(); err == nil && !isIgnoredByGit(ctx, module.Join(match[1])) {
				files[terraform.FilePrefix+path.Clean(match[1])] = string(template)
			}
		}
	}
	resources, err := terraform.Releases(ctx, r.Pool, files)
	if err != nil {
		r.noteUnread("Terraform module "+module.String(), err.Error())
	}
	for _, from := range resources {
		release := &literalRelease{
			DeclaredRelease{Name: from.Name, Namespace: from.Namespace, Chart: from.Chart, Repository: from.Repository, Version: from.Version},
			from.Set, nil, from.IsPartial, func(name string) []source.Path { return []source.Path{module.Join(name)} },
		}
		if strings.HasPrefix(from.Repository, ".") {
			release.Chart, release.Repository = path.Join(from.Repository, from.Chart), ""
		}
		for _, text := range from.Values {
			var inline helm.Values
			if name, isFile := strings.CutPrefix(text, terraform.FilePrefix); isFile {
				release.addFile(name)
			} else if inline.MergeText(result.Source{}, []byte(text)) != nil {
				release.isPartial = true
			}
			release.addInline(&inline)
		}
		if installer, found := release.installer("Terraform", charts); found {
			installer.Source = result.Source{File: module.Join(from.File).String(), Line: from.Line}
			out = append(out, installer)
		}
	}
	return out
}
