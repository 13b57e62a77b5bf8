package fields

import "fmt"

// Scalars returns the strings, numbers and booleans in a value that was decoded from JSON, by their paths without list indexes.
func Scalars(value any) map[string][]string {
	scalars := map[string][]string{}
	var visit func(at string, value any)
	visit = func(at string, value any) {
		switch value := value.(type) {
		case nil:
		case map[string]any:
			for key, field := range value {
				visit(at+"."+key, field)
			}
		case []any:
			for _, item := range value {
				visit(at, item)
			}
		default:
			scalars[at] = append(scalars[at], fmt.Sprint(value))
		}
	}
	visit("", value)
	return scalars
}
