package settings

const failOnKey = "fail-on"

// ConditionSource describes the fail-on setting of a check. It is zero if --fail-on replaces the setting.
type ConditionSource struct {
	HasFile bool     // a settings file supplies the conditions
	Base    []string // the setting before the change
}

func (c *comparison) conditionSource(typed map[string]bool) ConditionSource {
	if typed[failOnKey] {
		return ConditionSource{}
	}
	return ConditionSource{HasFile: c.Check.Name != "" || c.Head.Name != "", Base: c.Base.values[failOnKey]}
}
