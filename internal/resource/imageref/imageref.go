// Package imageref splits container image references such as "registry:5000/istio/pilot:1.31.0@sha256:...".
//
// It validates nothing, because manifests also contain placeholders such as "auto" and "${IMAGE}".
package imageref

import (
	"path"
	"strings"
)

func split(image string) (prefix, name, tag string) {
	image, _, _ = strings.Cut(image, "@")
	prefix, name = path.Split(image)
	name, tag, _ = strings.Cut(name, ":")
	return prefix, name, tag
}

// Name returns the last element of an image's path.
func Name(image string) string {
	_, name, _ := split(image)
	return name
}

// Tag returns "" if an image has no tag.
func Tag(image string) string {
	_, _, tag := split(image)
	return tag
}

// WithTag replaces the tag and the digest of an image. An empty tag removes both.
func WithTag(image, tag string) string {
	prefix, name, _ := split(image)
	return strings.TrimSuffix(prefix+name+":"+tag, ":")
}
