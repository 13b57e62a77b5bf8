package source

import (
	"bytes"
	"fmt"

	yaml "go.yaml.in/yaml/v3"
)

// MaxNesting is the limit for the levels of one document.
const MaxNesting = 1000

// ErrTooDeep reports a document that exceeds MaxNesting.
var ErrTooDeep = fmt.Errorf("the document is nested more than %d levels deep", MaxNesting)

// CheckNesting rejects YAML that exceeds MaxNesting. It leaves syntax errors to the caller's parser.
func CheckNesting(file string, text []byte) error {
	if !mayBeTooDeep(text) {
		return nil
	}
	for _, doc := range Cut(file, text) {
		var root yaml.Node
		if yaml.Unmarshal(doc.Text, &root) == nil && depthOf(&root) > MaxNesting+1 { // the document is a node too
			return fmt.Errorf("%s: %w", doc.Source, ErrTooDeep)
		}
	}
	return nil
}

// mayBeTooDeep avoids parsing most files twice. A bracket or a column of indentation opens at most two levels.
func mayBeTooDeep(text []byte) bool {
	columns := 0
	for line := range bytes.Lines(text) {
		columns = max(columns, len(line)-len(bytes.TrimLeft(line, " -?:")))
	}
	return 2*(columns+1+bytes.Count(text, []byte("["))+bytes.Count(text, []byte("{"))) > MaxNesting
}

func depthOf(node *yaml.Node) (depth int) {
	for _, child := range node.Content {
		depth = max(depth, 1+depthOf(child))
	}
	return depth
}
