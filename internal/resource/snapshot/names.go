package snapshot

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Nearly reports names of which one is the other with a typing error: a letter more, less or
// another one, two that change places, or a hyphen. Names that differ so on purpose are others:
// team-a and team-b, db1 and db2, api and app, http and https.
func Nearly(a, b string) bool {
	if equalWithoutHyphens(a, b) {
		return true
	}
	start, end := 0, 0 // how much they have in common
	for start < len(a) && start < len(b) && a[start] == b[start] {
		start++
	}
	for end < len(a)-start && end < len(b)-start && a[len(a)-1-end] == b[len(b)-1-end] {
		end++
	}
	x, y := a[start:len(a)-end], b[start:len(b)-end]
	least := 3 // letters of the word, so that it can be told from another one
	switch {
	case x+y == "s" && strings.HasSuffix(a[:start], "http"):
		return false
	case len(x)+len(y) == 1:
	case len(x) == 1 && len(y) == 1:
		least = 6
	case len(x) == 2 && len(y) == 2 && x[0] == y[1] && x[1] == y[0]:
		least = 4
	default:
		return false
	}
	before := start - len(strings.TrimRightFunc(a[:start], letter))
	after := end - len(strings.TrimLeftFunc(a[len(a)-end:], letter))
	return before > 0 && before+min(len(x), len(y))+after >= least && strings.IndexFunc(x+y, notLetter) < 0
}

func equalWithoutHyphens(a, b string) bool {
	for {
		switch {
		case a != "" && b != "" && a[0] == b[0]:
			a, b = a[1:], b[1:]
		case strings.HasPrefix(a, "-"):
			a = a[1:]
		case strings.HasPrefix(b, "-"):
			b = b[1:]
		default:
			return a == "" && b == ""
		}
	}
}

func letter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }

func notLetter(r rune) bool { return !letter(r) }

// NearLabels are labels that may be meant by a selector: each value is the same, or a typing
// error, or names the same role, or has a similar key; nil: they are others.
func NearLabels(labels, selector map[string]string) map[string]string {
	out := map[string]string{}
	for key, value := range selector {
		have, there := labels[key]
		switch {
		case there && (have == value || Nearly(have, value) || sameRole(have, value)):
			out[key] = have
		case there:
			return nil
		default:
			other := ""
			for _, name := range slices.Sorted(maps.Keys(labels)) {
				hasSameValue := labels[name] == value && value != ""
				if hasSameValue && (Nearly(name, key) || other == "" && isSimilarKey(name, key)) {
					other = name
				}
			}
			if other == "" {
				return nil
			}
			out[other] = value
		}
	}
	return out
}

// applicationKeys are the label keys, without a prefix, that conventionally name an application or a gateway.
var applicationKeys = []string{"app", "application", "name", "k8s-app", "run", "service", "istio"}

// isSimilarKey reports whether two label keys have the same purpose. Under other keys, an equal value such as "true" is a coincidence.
func isSimilarKey(a, b string) bool {
	const recommendedPrefix = "app.kubernetes.io/"
	a = strings.TrimPrefix(strings.ToLower(a), recommendedPrefix)
	b = strings.TrimPrefix(strings.ToLower(b), recommendedPrefix)
	isTypo := Nearly("key"+a, "key"+b) // Nearly ignores short words, but the equal value confirms a typo such as "ap"
	return isTypo || slices.Contains(applicationKeys, a) && slices.Contains(applicationKeys, b)
}

// sameRole reports two names that people have for one role of a replicated server, or of a gateway.
func sameRole(a, b string) bool {
	for _, names := range [][]string{{"master", "primary", "leader", "main", "writer"}, {"slave", "replica", "secondary", "follower", "standby", "reader"}, {"ingress", "ingressgateway"}, {"egress", "egressgateway"}} {
		if slices.Contains(names, a) && slices.Contains(names, b) {
			return true
		}
	}
	return false
}

// Flow are labels as YAML writes them on one line.
func Flow(labels map[string]string) string {
	pairs := make([]string, 0, len(labels))
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, key+": "+strconv.Quote(labels[key]))
	}
	return "{" + strings.Join(pairs, ", ") + "}"
}
