package lint

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// CapacityRules documents the findings of the capacity command. These rules have pages but no Run function.
var CapacityRules = []*Rule{
	capacityRule("MA5001", "autoscaler-by-cpu-alone"),
	capacityRule("MA5002", "autoscaler-leaves-one-pod"),
	capacityRule("MA5003", "autoscaler-by-connections-alone"),
	capacityRule("MA5004", "autoscaler-without-scale-down-behaviour"),
	capacityRule("MA5005", "cpu-limit-in-fractions"),
	capacityRule("MA5006", "memory-limit-below-need"),
	capacityRule("MA5007", "endless-connections-with-autoscaler"),
	capacityRule("MA5008", "disruption-budget-lets-none-go"),
	capacityRule("MA5009", "two-autoscalers"),
	capacityRule("MA5010", "autoscaler-stops-before-event"),
	capacityRule("MA5011", "autoscaler-by-memory-never-rests"),
	capacityRule("MA5012", "more-processors-than-cpu-limit"),
	capacityRule("MA5013", "autoscaler-by-missing-request"),
	capacityRule("MA5014", "autoscaler-or-budget-for-nothing"),
}

func capacityRule(id, name string) *Rule {
	return &Rule{ID: id, Name: name, Severity: result.SeverityWarning, Since: "0.1.0"}
}

// Lookup returns the lint or capacity rule with an ID or name, or nil if there is none.
func Lookup(name string) *Rule {
	for _, r := range CapacityRules {
		if strings.EqualFold(r.ID, name) || r.Name == name {
			return r
		}
	}
	return Find(name)
}
