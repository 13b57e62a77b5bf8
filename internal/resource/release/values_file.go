package release

import "regexp"

var valuesFileName = regexp.MustCompile(`^(values.*|.*[-_.]values|istiod.*|istio-?(ingress|egress|gateway).*)\.ya?ml$`)

// IsValuesFileName reports whether a file's base name suggests Helm values.
func IsValuesFileName(name string) bool { return valuesFileName.MatchString(name) }
