package source

import (
	"fmt"
	"regexp"
	"slices"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/internal/lib/memo"
)

// maxAliasedNodes is the number of values that the aliases of one document may expand to.
const maxAliasedNodes = 200_000

// CheckAliases rejects a text whose YAML aliases expand to too many values. Kustomize expands them without a limit.
func CheckAliases(file string, text []byte) error {
	for _, doc := range Cut(file, text) {
		if mayHaveAlias(doc.Text) && expandsTooFar(doc.Text) {
			return fmt.Errorf("%s: YAML aliases expand to more than %d values", doc.Source, maxAliasedNodes)
		}
	}
	return nil
}

// These match the start of a name. An ampersand before white space is no anchor.
var (
	anchorStart = regexp.MustCompile(`&(?:[\w-]+|\S)`)
	aliasStart  = regexp.MustCompile(`\*(?:[\w-]+|\S)`)
)

// mayHaveAlias spares most documents with a URL or a shell command from being parsed.
func mayHaveAlias(text []byte) bool {
	anchors := map[string]bool{}
	for _, anchor := range anchorStart.FindAll(text, -1) {
		anchors[string(anchor[1:])] = true
	}
	return len(anchors) > 0 && slices.ContainsFunc(aliasStart.FindAll(text, -1), func(alias []byte) bool { return anchors[string(alias[1:])] })
}

var expandsTooFar = memo.Func(func(text []byte) bool {
	var root yaml.Node
	budget := maxAliasedNodes
	return yaml.Unmarshal(text, &root) == nil && !expandsWithin(&root, false, &budget)
})

func expandsWithin(node *yaml.Node, aliased bool, budget *int) bool {
	if aliased {
		if *budget--; *budget < 0 {
			return false
		}
	}
	if node.Alias != nil {
		return expandsWithin(node.Alias, true, budget)
	}
	for _, child := range node.Content {
		if !expandsWithin(child, aliased, budget) {
			return false
		}
	}
	return true
}
