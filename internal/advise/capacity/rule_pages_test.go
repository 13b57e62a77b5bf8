package capacity

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
)

func TestEveryRuleHasAPage(t *testing.T) {
	if len(lint.CapacityRules) != len(conflictRules) {
		t.Errorf("%d documented rules, want %d", len(lint.CapacityRules), len(conflictRules))
	}
	for _, rule := range conflictRules {
		if documented := lint.Lookup(rule.id); documented == nil || documented.Name != rule.name || documented.Page().Title == "" {
			t.Errorf("%s (%s) needs an entry in lint.CapacityRules and a page", rule.id, rule.name)
		}
	}
}
