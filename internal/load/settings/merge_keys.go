package settings

import (
	"cmp"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"
)

// expandMerges replaces each YAML merge key (<<) with the entries that its mapping does not set itself.
// An anchor precedes its aliases, so it is already expanded when it is merged.
func expandMerges(node *yaml.Node) error {
	for _, child := range node.Content {
		if err := expandMerges(child); err != nil {
			return err
		}
	}
	if node.Kind != yaml.MappingNode {
		return nil
	}
	var entries, merged []*yaml.Node
	isSet := map[string]bool{}
	for pair := range slices.Chunk(node.Content, 2) {
		switch {
		case pair[0].Tag != "!!merge":
			entries, isSet[pair[0].Value] = append(entries, pair...), true
		case pair[1].Kind == yaml.SequenceNode:
			merged = append(merged, pair[1].Content...)
		default:
			merged = append(merged, pair[1])
		}
	}
	for _, value := range merged {
		mapping := cmp.Or(value.Alias, value)
		if mapping.Kind != yaml.MappingNode {
			return fmt.Errorf("line %d: the value of a YAML merge key (<<) must be a mapping", value.Line)
		}
		for pair := range slices.Chunk(mapping.Content, 2) {
			if !isSet[pair[0].Value] {
				entries, isSet[pair[0].Value] = append(entries, pair...), true
			}
		}
	}
	node.Content = entries
	return nil
}
