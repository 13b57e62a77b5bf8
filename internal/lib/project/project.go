// Package project identifies the repository that publishes this build.
package project

// Repository is the OWNER/NAME of a GitHub repository. The Makefile sets it when linking, so that a build from
// another repository never downloads from the module path's.
var Repository = "mesh-audit/mesh-audit"

// URL returns the address of the repository.
func URL() string { return "https://github.com/" + Repository }
