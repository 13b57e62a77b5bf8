package expect

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// checkFields verifies that a YAML node has the shape of a Go type. A misspelled or empty expectation must not pass unnoticed.
func checkFields(node *yaml.Node, t reflect.Type) error {
	node = cmp.Or(node.Alias, node)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		if node.Tag == "!!null" || node.Decode(reflect.New(t).Interface()) != nil {
			return errors.New("expected " + typeName(t))
		}
		return nil
	}
	var names []string
	types := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("yaml"), ","); name != "" {
			names, types[name] = append(names, name), f.Type
		}
	}
	if node.Kind != yaml.MappingNode || len(node.Content) == 0 && t != reflect.TypeFor[Ending]() {
		return errors.New("expected a mapping with at least one of " + strings.Join(names, ", "))
	}
	if err := known(node, names...); err != nil {
		return err
	}
	for pair := range slices.Chunk(node.Content, 2) {
		if err := checkFields(pair[1], types[pair[0].Value]); err != nil {
			return fmt.Errorf("%s: %w", pair[0].Value, err)
		}
	}
	return nil
}

func typeName(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Int64:
		return "a duration such as 4s"
	case reflect.Int, reflect.Float64:
		return "a number"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		return "a list in which each item is " + typeName(t.Elem())
	case reflect.Map:
		return "a mapping in which each value is " + typeName(t.Elem())
	default:
		return "a string"
	}
}
