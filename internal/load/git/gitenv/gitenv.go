// Package gitenv prepares the environment of a Git process that works in another repository than the user's.
package gitenv

import (
	"slices"
	"strings"
)

// repositoryVariables direct Git to a repository and its index. Git sets them for hooks.
var repositoryVariables = []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_OBJECT_DIRECTORY"}

// WithoutRepository removes the variables that select a repository from a list of KEY=VALUE entries.
func WithoutRepository(variables []string) []string {
	return slices.DeleteFunc(variables, func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(repositoryVariables, name)
	})
}
