package settings

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
)

// setRemotes reads the key remote: a map from cluster IDs to paths, or values of the form NAME=PATH.
// A settings file can come from an untrusted change, so it cannot name a kubeconfig context.
func (f *File) setRemotes(node *yaml.Node) error {
	items := []*yaml.Node{node}
	switch node.Kind {
	case yaml.SequenceNode:
		items = node.Content
	case yaml.MappingNode:
		items = nil
		for pair := range slices.Chunk(node.Content, 2) {
			items = append(items, &yaml.Node{Line: pair[0].Line, Value: pair[0].Value + "=" + cmp.Or(pair[1].Alias, pair[1]).Value})
		}
	default:
	}
	const maxRemotes = 100
	if len(items) > maxRemotes {
		return fmt.Errorf("line %d: the \"remote\" setting lists more than %d clusters", node.Line, maxRemotes)
	}
	values := []string{} // an empty list in an environment replaces the top-level list
	for i, item := range items {
		values = append(values, withSlashes("remote", cmp.Or(item.Alias, item).Value))
		remotes, err := input.ParseRemotes(values)
		if err != nil {
			return fmt.Errorf("line %d: remote %w", item.Line, err)
		}
		if remotes[i].Context != "" {
			return fmt.Errorf("line %d: remote cluster %s must be a path. To read a kubeconfig context, use the --remote flag",
				item.Line, remotes[i].Name)
		}
	}
	f.values["remote"] = values
	return nil
}

// Remotes returns the remote clusters, with paths made relative to the current directory.
func (f File) Remotes() []input.Remote {
	remotes, _ := input.ParseRemotes(f.values["remote"]) // checked by setRemotes
	for i := range remotes {
		if path := &remotes[i].Path; !filepath.IsAbs(*path) {
			if *path = slashpath.Join(slashpath.Dir(f.Name), *path); *path == load.Stdin {
				*path = "./-"
			}
		}
	}
	return remotes
}

// setRemotes gives each side the remote clusters that its own settings list.
// Listing the clusters of an existing mesh for the first time is not a change.
func (c *comparison) setRemotes(sides *input.Sides) {
	base, head := c.Base.Remotes(), c.Head.Remotes()
	if c.Base.values["remote"] == nil || c.repair.replacesMesh() || slices.Equal(base, head) {
		sides.Remotes = head
	} else {
		sides.BaseRemotes, sides.HeadRemotes = slices.Concat(base, sides.BaseRemotes), slices.Concat(head, sides.HeadRemotes)
	}
}
