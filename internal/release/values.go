package release

import (
	"slices"
	"strings"
)

// WithoutImages returns a copy of Helm values without the values that select container images.
// They change with every build of an application, and do not affect its routes or policies.
func WithoutImages(values map[string]any) map[string]any { return withoutImages(values, false) }

func withoutImages(values map[string]any, inImage bool) map[string]any {
	out := map[string]any{}
	for key, value := range values {
		switch v := value.(type) {
		case map[string]any:
			if rest := withoutImages(v, key == "image"); len(rest) > 0 || len(v) == 0 && key != "image" {
				out[key] = rest
			}
		case []any:
			items := slices.Clone(v)
			for i := range items {
				if item, ok := items[i].(map[string]any); ok {
					items[i] = withoutImages(item, false)
				}
			}
			out[key] = items
		default:
			selectsImage := slices.Contains([]string{"image", "tag", "imageTag"}, key) ||
				inImage && slices.Contains([]string{"registry", "repository", "name", "version", "digest", "sha", "pullPolicy"}, key)
			if !selectsImage {
				out[key] = value
			}
		}
	}
	return out
}

// MayBeIstio reports whether the release might install a part of Istio. The image tag then selects the Istio version.
func (r *Release) MayBeIstio() bool {
	return strings.Contains(r.Repository+r.Chart+r.Name, "istio") || slices.Contains([]string{"gateway", "ztunnel", "cni"}, r.Chart)
}
