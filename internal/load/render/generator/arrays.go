package generator

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
)

// splitArrays turns JSON arrays of manifests into a YAML stream, as jsonnet -y does. It returns any other text unchanged.
func splitArrays(text []byte) []byte {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
		return text
	}
	var stream bytes.Buffer
	decoder, encoder := json.NewDecoder(bytes.NewReader(text)), json.NewEncoder(&stream)
	decoder.UseNumber()
	encoder.SetEscapeHTML(false)
	for {
		var value any
		switch err := decoder.Decode(&value); {
		case errors.Is(err, io.EOF):
			return stream.Bytes()
		case err != nil: // the reader of manifests reports it with a line number
			return text
		}
		for _, item := range appendItems(nil, value) {
			stream.WriteString("---\n")
			_ = encoder.Encode(item) // it was just decoded
		}
	}
}

// appendItems flattens nested arrays. It omits null, which Jsonnet prints for an "if" without an "else".
func appendItems(items []any, value any) []any {
	switch value := value.(type) {
	case nil:
	case []any:
		for _, item := range value {
			items = appendItems(items, item)
		}
	default:
		items = append(items, value)
	}
	return items
}
