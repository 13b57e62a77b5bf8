package lint

import (
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// likeRule is an id that is meant for a rule, be there one or not: "todo" in a reason is none.
var likeRule = regexp.MustCompile(`(?i)^MA-?\d`)

// accepted are the rules that an annotation accepts with a reason, and what it names as one
// and is none.
func accepted(annotation string, find func(string) *Rule) (rules []*Rule, unknown []string) {
	for i, entry := range ignore.Parse(annotation) {
		for _, name := range entry.Rules {
			if rule := find(name); rule != nil {
				rules = append(rules, rule)
			} else if i == 0 || likeRule.MatchString(name) {
				unknown = append(unknown, name)
			}
		}
	}
	return rules, unknown
}

// silenced reports that the finding's object accepts its rule.
func (p *Pass) silenced(f *result.Finding) bool {
	rules, _ := accepted(p.metaOf(f.Object).Annotations[result.IgnoreAnnotation], Find)
	return slices.Contains(rules, Find(f.Rule))
}

// metaOf returns empty metadata for an object that is not in the input.
func (p *Pass) metaOf(ref result.Ref) *snapshot.Meta {
	for _, t := range p.input().In(ref.Cluster).Tables() {
		if m := t.Find(objectKey(ref)); m != nil {
			return m
		}
	}
	return &snapshot.Meta{}
}
