package envoycheck

import (
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"
)

// checkChainMatches follows Envoy's filter_chain_manager_impl.cc.
func checkChainMatches(l *listenerv3.Listener) *Problem {
	if l.GetFilterChainMatcher() != nil {
		return nil
	}
	uses := make(map[string]int, len(l.GetFilterChains()))
	for _, chain := range l.GetFilterChains() {
		for _, name := range serverNamesOf(chain) {
			uses[strings.ToLower(name)]++
		}
	}
	seen := map[[2]string]bool{}
	for _, chain := range l.GetFilterChains() {
		for _, name := range serverNamesOf(chain) {
			if strings.Contains(name, "*") && !strings.HasPrefix(name, "*.") {
				return problemf(name, "server name %q is a partial wildcard; only a leading \"*.\" is supported", name)
			}
			if uses[strings.ToLower(name)] == 1 {
				continue
			}
			key := [2]string{strings.ToLower(name), otherConditions(chain.GetFilterChainMatch())}
			switch {
			case seen[key] && name != "":
				return problemf(name, "server name %q appears twice in the filter chain matches", name)
			case seen[key]:
				return problemf("", "two filter chains have the same match conditions")
			}
			seen[key] = true
		}
	}
	return nil
}

// serverNamesOf returns the empty name for a chain that matches any name.
func serverNamesOf(chain *listenerv3.FilterChain) []string {
	if names := chain.GetFilterChainMatch().GetServerNames(); len(names) > 0 {
		return names
	}
	return []string{""}
}

// otherConditions is equal for matches that differ only in their server names.
func otherConditions(match *listenerv3.FilterChainMatch) string {
	if len(match.GetServerNames()) > 0 {
		match = proto.CloneOf(match)
		match.ServerNames = nil
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(match)
	if err != nil { // invalid UTF-8
		return match.String()
	}
	return string(encoded)
}
