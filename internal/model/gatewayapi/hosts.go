package gatewayapi

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// intersection are the names that both lists have, in order of the first.
func intersection(a, b []string) []string {
	var out []string
	for _, x := range a {
		for _, y := range b {
			common := x
			switch {
			case hostname.Within(x, y):
			case hostname.Within(y, x):
				common = y
			default:
				continue
			}
			if !slices.Contains(out, common) {
				out = append(out, common)
			}
		}
	}
	return out
}

// texts makes plain strings of the API's own string types.
func texts[S ~string](list []S) []string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = string(s)
	}
	return out
}

// hostsOr are a route's host names; without any it is for all.
func hostsOr[S ~string](list []S) []string {
	if len(list) == 0 {
		return []string{"*"}
	}
	return texts(list)
}
