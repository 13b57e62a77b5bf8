package render

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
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

var declaresServiceOrTraffic = regexp.MustCompile(`(?m)^kind: *Service\s|` + trafficGroups)

func (s *Summary) hasEntry(key string) bool {
	_, found := s.entries[key]
	return found
}
