package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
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

// acceptsCeiling reports whether the new acceptance file has growth that leaves a proxy above its ceiling.
func (c *Check) acceptsCeiling() bool {
	budget := c.Report.Budget
	return budget != nil && len(c.Accepted.Growth) > 0 && slices.ContainsFunc(c.Report.Overruns, func(o result.Overrun) bool {
		return o.Condition == budget.Condition && o.Bytes.Head > budget.AcceptedLimit
	})
}

// RaiseCeilings raises the size> settings that the accepted growth exceeds, so that later changes have room.
// It records them in the new acceptance files, and returns a note for each.
func (o *Outcome) RaiseCeilings() (notes []string, err error) {
	checks := slices.DeleteFunc(slices.Clone(o.Checks), func(c *Check) bool { return !c.acceptsCeiling() })
	// Environments can share a setting, which must then suit the largest proxy.
	slices.SortStableFunc(checks, func(a, b *Check) int { return cmp.Compare(b.Report.Budget.Bytes, a.Report.Budget.Bytes) })
	for _, c := range checks {
		note, err := o.raiseCeiling(c)
		if err != nil {
			return nil, err
		}
		if note != "" && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	return notes, nil
}

func (o *Outcome) raiseCeiling(c *Check) (note string, err error) {
	budget, source := c.Report.Budget, c.conditionSource
	exceeded, _ := ceilingOf([]string{budget.Condition})
	advice := fmt.Sprintf("Later changes that enlarge a proxy above %s also fail. To give them room, change that condition to %s.",
		exceeded, exceeded.RaisedFor(budget.Bytes))
	if source.File == "" {
		return advice, nil
	}
	editor, err := settings.Edit(source.File)
	if errors.Is(err, fs.ErrNotExist) { // only a Git revision has the file
		return advice, nil
	} else if err != nil {
		return "", err
	}
	current, bytes := ceilingOf(editor.Conditions(source.Environment))
	if bytes == 0 { // the change removes the ceiling
		return "", nil
	}
	if bytes < budget.Bytes {
		raised := current.RaisedFor(budget.Bytes)
		if !editor.ReplaceCondition(source.Environment, current.String(), raised) {
			return advice, nil
		}
		if err := editor.Save(); err != nil {
			return "", err
		}
		_, bytes = ceilingOf([]string{raised})
		note = fmt.Sprintf("Raised %s to %s in %s, about a tenth above the largest proxy (%s). Commit that edit too.",
			current, raised, source.File, textui.Bytes(budget.Bytes))
	}
	c.Accepted.Ceilings = []accept.Ceiling{{Bytes: bytes}}
	if c.name != "" {
		c.Accepted.Ceilings[0].Environments = o.environmentsWith(editor.File, bytes)
	}
	return note, nil
}

// environmentsWith returns the names of the environments to which some settings give a ceiling.
func (o *Outcome) environmentsWith(file settings.File, ceiling int64) (names []string) {
	settingsOf := map[string]string{}
	for _, name := range file.Environments() {
		settingsOf[name] = name
	}
	for _, c := range o.Checks {
		if c.name != "" && c.conditionSource.File != "" { // a destination has the settings of another environment
			settingsOf[c.name] = c.conditionSource.Environment
		}
	}
	for name, environment := range settingsOf {
		if _, bytes := ceilingOf(file.Conditions(environment)); bytes == ceiling {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
