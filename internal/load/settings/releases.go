package settings

import (
	"cmp"
	"fmt"
	"slices"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

func (f *File) setReleases(node *yaml.Node) error {
	if node.Kind != yaml.SequenceNode || f.Releases != nil {
		return fmt.Errorf("line %d: the \"releases\" key must appear once and contain a list", node.Line)
	}
	f.Releases = make([]render.DeclaredRelease, len(node.Content))
	for i, item := range node.Content {
		f.Releases[i].Source = result.Source{File: f.Name, Line: item.Line}
		if err := parseRelease(cmp.Or(item.Alias, item), &f.Releases[i]); err != nil {
			return err
		}
	}
	return nil
}

func parseRelease(node *yaml.Node, r *render.DeclaredRelease) error {
	fields := map[string]*string{
		"name": &r.Name, "namespace": &r.Namespace, "chart": &r.Chart, "repository": &r.Repository, "version": &r.Version,
	}
	if node.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: a Helm release must be a YAML mapping, such as {name: shop, chart: ./chart}", node.Line)
	}
	seen := map[string]bool{}
	for pair := range slices.Chunk(node.Content, 2) {
		key, value := pair[0], cmp.Or(pair[1].Alias, pair[1])
		switch field := fields[key.Value]; {
		case seen[key.Value]:
			return fmt.Errorf("line %d: %s is set more than once", key.Line, key.Value)
		case key.Value == "values":
			if err := parseValues(value, r); err != nil {
				return err
			}
		case field == nil:
			return unknownKey(key, []string{"name", "namespace", "chart", "repository", "version", "values"})
		case value.Kind != yaml.ScalarNode:
			return fmt.Errorf("line %d: %s must be a string", value.Line, key.Value)
		default:
			*field = value.Value
		}
		seen[key.Value] = true
	}
	if r.Name == "" || r.Chart == "" {
		return fmt.Errorf("line %d: a Helm release needs a name and a chart", node.Line)
	}
	r.Chart = slashpath.FromWindows(r.Chart)
	return nil
}

// parseValues accepts a file name, inline values, or a list of both.
func parseValues(node *yaml.Node, r *render.DeclaredRelease) error {
	items := []*yaml.Node{node}
	if node.Kind == yaml.SequenceNode {
		items = node.Content
	}
	for _, item := range items {
		var values render.DeclaredValues
		if item = cmp.Or(item.Alias, item); item.Tag == "!!str" {
			values.File = slashpath.FromWindows(item.Value)
		} else if item.Decode(&values.Inline) != nil {
			return fmt.Errorf("line %d: a Helm release's values must be file names or mappings", item.Line)
		}
		r.Values = append(r.Values, values)
	}
	return nil
}

// hasOnlyReleases reports an environment that has no paths, so that its own releases are its input.
func (f File) hasOnlyReleases() bool {
	hasOwnReleases := f.isEnvironment && !f.inheritsReleases && len(f.Releases) > 0
	return hasOwnReleases && !f.hasPaths()
}

func (f File) hasPaths() bool { return len(f.values["filename"])+len(f.values["kustomize"]) > 0 }

// releasePaths returns the charts and values files of the releases. The path of a remote chart does not exist.
func (f File) releasePaths() (paths []string) {
	dir := slashpath.Dir(f.Name)
	for i := range f.Releases {
		paths = append(paths, slashpath.Join(dir, f.Releases[i].Chart))
		for _, values := range f.Releases[i].Values {
			if values.File != "" {
				paths = append(paths, slashpath.Join(dir, values.File))
			}
		}
	}
	return paths
}
