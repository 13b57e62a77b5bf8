package render

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

var (
	// templateExtensions mark text templates of manifests.
	templateExtensions = []string{
		".j2", ".jinja", ".jinja2", ".tpl", ".tmpl", ".gotmpl", ".tftpl", ".template", ".erb", ".in", ".envsubst", ".mustache", ".hbs",
	}
	// programExtensions mark the configuration languages that generate manifests.
	programExtensions = []string{".jsonnet", ".libsonnet", ".tf", ".tofu", ".cue", ".pkl", ".k", ".dhall", ".nix"}
	proseExtensions   = []string{".md", ".mdx", ".rst", ".adoc", ".txt", ".html"}

	terraformBlock = regexp.MustCompile(`(?m)^(resource|data|module|variable|output|provider|locals|terraform) [^\n]*\{`)
	jsonnetImport  = regexp.MustCompile(`\bimport(?:str)?\s+["']([^"']+)["']`)
	helmfileName   = regexp.MustCompile(`^helmfile.*\.ya?ml$`)
)

func isTemplateName(name string) bool {
	extension := path.Ext(name)
	return slices.Contains(templateExtensions, extension) && !slices.Contains(proseExtensions, path.Ext(strings.TrimSuffix(name, extension)))
}

// comparedParts returns the parts of an unread file whose changes matter: those that match the marker, with the files that they import.
func comparedParts(file source.Path, text string, marker *regexp.Regexp) (parts []string) {
	blocks := []string{text}
	if extension := path.Ext(file.Base()); extension == ".tf" || extension == ".tofu" {
		blocks = terraformBlock.Split(text, -1)
	}
	for _, block := range blocks {
		if marker.MatchString(block) {
			parts = append(parts, source.Significant(block)+importedText(file, block, map[string]bool{file.Key(): true}))
		}
	}
	return parts
}

// importedText follows the relative imports of a Jsonnet file.
func importedText(file source.Path, text string, seen map[string]bool) (all string) {
	for _, match := range jsonnetImport.FindAllStringSubmatch(text, -1) {
		if imported := file.Dir().Join(match[1]); !seen[imported.Key()] {
			seen[imported.Key()] = true
			content, _ := imported.Read() // a library from the search path is not in this directory
			all += source.Significant(string(content)) + importedText(imported, string(content), seen)
		}
	}
	return all
}

// helmfileReleases returns the releases of a helmfile that install a local chart with Services, routes or policies.
// Such a chart is rendered without the helmfile's settings.
func (r *run) helmfileReleases(e *entry) (parts []Unanalyzed) {
	if e.kind != fileEntry || !helmfileName.MatchString(e.path.Base()) {
		return nil
	}
	for _, doc := range source.Cut(e.name, e.text) {
		var file struct{ Releases []map[string]any }
		_ = doc.Decode(&file) // a helmfile that is a template has no known releases
		for _, settings := range file.Releases {
			name, _ := settings["name"].(string)
			location, _ := settings["chart"].(string)
			chart := e.path.Dir().Join(location)
			if location == "" || len(templatesMatching(chart, declaresServiceOrTraffic)) == 0 {
				continue
			}
			if key := chart.Join("Chart.yaml").Key(); r.Base != nil && r.out.Summary.hasEntry(key) && !r.Base.hasEntry(key) { // a new application
				continue
			}
			delete(settings, "version")
			parts = append(parts, Unanalyzed{
				Object: fileRef(e.name), Subject: "Release " + name, Digest: source.Digest(effect.SignificantValues(settings, false)),
				Reason: "mesh-audit does not apply the settings of a helmfile. " +
					"Add the release to the \"releases\" list in .mesh-audit.yaml, and skip the helmfile with --exclude.",
			})
		}
	}
	return parts
}

var declaresServiceOrTraffic = regexp.MustCompile(`(?m)^kind: *Service\s|` + trafficGroups)

func (s *Summary) hasEntry(key string) bool {
	_, found := s.entries[key]
	return found
}
