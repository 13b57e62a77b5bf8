package verdict

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// ceilingOf returns the strictest size> condition among some values of fail-on, and its bytes. They are 0 if there is none.
func ceilingOf(values []string) (gate.Condition, int64) {
	conditions, _ := parseConditions(values) // an invalid setting has no ceiling; the check that uses it reports the error
	lowest, _ := gate.LowestCeiling(conditions)
	bytes, _ := lowest.Ceiling()
	return lowest, bytes
}

// withBaseCeiling adds the ceiling of the base's settings if the change raises or removes it, because a CI job still applies it.
func withBaseCeiling(e *settings.Environment) []string {
	_, current := ceilingOf(e.FailOn)
	base, bytes := ceilingOf(e.ConditionSource.Base)
	if bytes == 0 || current > 0 && current <= bytes {
		return e.FailOn
	}
	return append(slices.Clip(e.FailOn), base.String())
}
