package calls

import (
	"cmp"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// Rewrite identifies the path rewrite of a route. The zero value means that there is none.
type Rewrite struct{ route *routev3.Route }

// Rewrite returns the path rewrite of the route that matched.
func (r *Rules) Rewrite() Rewrite {
	if action := r.route.GetRoute(); action.GetPrefixRewrite() == "" && action.GetRegexRewrite() == nil {
		return Rewrite{}
	}
	return Rewrite{r.route}
}

// OriginalPaths returns paths that the matched route rewrites to target. If there are none, complete
// reports whether that is certain: a regular expression cannot always be inverted.
func (r *Rules) OriginalPaths(target string) (paths []string, complete bool) {
	if r.Rewrite() == (Rewrite{}) {
		return []string{target}, true
	}
	received, action := withoutQuery(cmp.Or(r.received.Path, "/")), r.route.GetRoute()
	if rewrite := action.GetRegexRewrite(); rewrite != nil {
		return r.invertRegex(rewrite, received, target)
	}
	rest, possible := strings.CutPrefix(target, action.GetPrefixRewrite())
	if !possible {
		return nil, true
	}
	prefix := matched(r.route.GetMatch(), received)
	paths = []string{prefix + rest}
	if strings.HasSuffix(action.GetPrefixRewrite(), "/") && !strings.HasSuffix(prefix, "/") {
		paths = append(paths, prefix+"/"+rest) // the next proxy may merge the two slashes
	}
	return paths, true
}

// invertRegex guesses the original path in several ways, and verifies each guess.
func (r *Rules) invertRegex(rewrite *matcherv3.RegexMatchAndSubstitute, received, target string) (paths []string, complete bool) {
	p := r.analyzer.matcher
	open := p.memo.credentials.Reveal(target)
	unmasked := credential.WithOtherValues(open, rewrite.GetSubstitution())
	guesses, inRange := p.solveGroups(rewrite, unmasked)
	for i := range guesses {
		guesses[i] = credential.MaskLike(guesses[i], target)
	}
	for _, i := range slashPositions(received) {
		for _, j := range slashPositions(target) {
			guesses = append(guesses, received[:i]+target[j:])
		}
	}
	inverted, matcher := false, &walk{proxy: p}
	for _, guess := range guesses {
		if p.replace(rewrite, guess) != target {
			continue
		}
		inverted = inverted || guess != target // otherwise the pattern did not apply
		if !slices.Contains(paths, guess) && matcher.pathMatches(r.route.GetMatch(), &request{path: guess}) != no {
			paths = append(paths, guess)
		}
	}
	isGuessed := unmasked != open // only a snapshot's source had a part of the target
	return paths, len(paths) > 0 || inverted && !isGuessed || !inRange
}

// slashPositions returns the index of each slash, and the length of the path.
func slashPositions(path string) (positions []int) {
	for i := range len(path) {
		if path[i] == '/' {
			positions = append(positions, i)
		}
	}
	return append(positions, len(path))
}

var group = regexp.MustCompile(`\\(\d)`)

// solveGroups matches target against the substitution to find the text of each capture group, and
// returns examples of the pattern with that text. inRange reports whether all of target matched.
func (p *Proxy) solveGroups(rewrite *matcherv3.RegexMatchAndSubstitute, target string) (guesses []string, inRange bool) {
	pattern, err := syntax.Parse(rewrite.GetPattern().GetRegex(), syntax.Perl)
	if err != nil {
		return nil, false
	}
	groups := map[string]*syntax.Regexp{"0": pattern}
	collectGroups(pattern, groups)
	substitution, expression, end := p.memo.credentials.Reveal(rewrite.GetSubstitution()), "", 0
	for _, at := range group.FindAllStringSubmatchIndex(substitution, -1) {
		expression += regexp.QuoteMeta(substitution[end:at[0]])
		if number := substitution[at[2]:at[3]]; groups[number] != nil {
			expression += "(?P<group" + number + ">" + groups[number].String() + ")?"
		}
		end = at[1]
	}
	output := p.compile(expression + regexp.QuoteMeta(substitution[end:]))
	if output == nil {
		return nil, true
	}
	match := output.FindStringSubmatchIndex(target)
	if match == nil {
		return nil, false
	}
	inRange = match[0] == 0 && match[1] == len(target)
	for number, node := range groups {
		if i := output.SubexpIndex("group" + number); i >= 0 && match[2*i] >= 0 {
			*node = syntax.Regexp{Op: syntax.OpLiteral, Rune: []rune(target[match[2*i]:match[2*i+1]])}
		} else if i >= 0 {
			inRange = false // the group may be required
		}
	}
	for _, example := range expand(pattern) {
		guesses = append(guesses, target[:match[0]]+example+target[match[1]:])
	}
	return guesses, inRange
}

func collectGroups(node *syntax.Regexp, groups map[string]*syntax.Regexp) {
	if node.Op == syntax.OpCapture {
		groups[strconv.Itoa(node.Cap)] = node
	}
	for _, sub := range node.Sub {
		collectGroups(sub, groups)
	}
}
