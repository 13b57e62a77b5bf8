package migration

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// kubectl returns a command for one resource. It names the API group where another project can have the same kind.
func kubectl(verb string, key snapshot.Key, arguments ...string) string {
	target := targetOf(key)
	resource := strings.ToLower(target.Kind)
	if group, _, _ := strings.Cut(target.APIVersion, "/"); strings.Contains(group, ".") {
		resource += "." + group
	}
	words := append(strings.Fields("kubectl "+verb), resource+"/"+key.Name)
	if key.Namespace != "" {
		words = append(words, "-n", key.Namespace)
	}
	return shell.Join(append(words, arguments...)...)
}

// labelArguments writes a merge patch of labels as kubectl label takes it.
func labelArguments(edits object) (arguments []string) {
	for _, key := range sortedKeys(edits) {
		if edits[key] == nil {
			arguments = append(arguments, key+"-")
		} else {
			arguments = append(arguments, fmt.Sprint(key, "=", edits[key]))
		}
	}
	return arguments
}
