package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// trustedKeys select what a job reads outside the manifests. A change can only remove them.
var trustedKeys = []string{"on", "chart-dir"}

// repair has the head's settings that replace the base's, and the gap that reports this.
type repair struct {
	keys []string
	gaps []result.Gap
}

// replacesMesh reports whether the head's settings describe the mesh of both sides.
func (r repair) replacesMesh() bool { return slices.ContainsFunc(r.keys, describesInput) }

// WithHeadSettings returns the plans to try for an environment that cannot be checked with the base's settings, for some cause.
// Each uses some of the head's settings for both sides, and adds a blocking gap, so that the change that repairs them can be accepted.
// The plans that replace less come first, because any replaced setting can hide a failure.
func (p *Plan) WithHeadSettings(name string, cause error) (plans []*Plan) {
	c, err := p.files.forEnvironment(name)
	if err != nil || c.Base.tree == nil || c.Base.Name == "" || c.Head.Name == "" {
		return nil
	}
	problem, _, _ := strings.Cut(cause.Error(), "\n")
	gap := effect.Unknown("settings-replaced", c.fileRef(c.Head.Name),
		effect.Problem("the earlier settings do not work, so new ones were used both before and after the change.").
			Explain("With the earlier settings, the error is: %s", effect.Wording(problem)).
			Next("Check that the new settings still cover everything that you deploy."))
	gap.Blocks = result.BlocksAll
	for _, keys := range c.replacements() {
		repaired := *p
		repaired.files = new(*p.files)
		repaired.files.repair = repair{keys, []result.Gap{effect.Bind(gap, c.Head.values)}}
		plans = append(plans, &repaired)
	}
	return plans
}

// replacements returns sets of edited keys: each check setting, the mesh settings, all but fail-on, and all.
func (c *comparison) replacements() (sets [][]string) {
	var check, mesh []string
	for _, key := range slices.Concat(PathKeys, Keys) {
		switch {
		case key == "accepted" || slices.Equal(c.Base.values[key], c.Head.values[key]):
		case describesInput(key):
			mesh = append(mesh, key)
		case c.fromBase:
			check = append(check, key)
			sets = append(sets, []string{key})
		}
	}
	keepsConditions := slices.DeleteFunc(slices.Concat(check, mesh), func(key string) bool { return key == failOnKey })
	for _, keys := range [][]string{mesh, keepsConditions, slices.Concat(check, mesh)} {
		if len(keys) > 0 && !slices.ContainsFunc(sets, func(other []string) bool { return slices.Equal(other, keys) }) {
			sets = append(sets, keys)
		}
	}
	return sets
}

// repaired returns the settings of a check with the replaced keys.
func (c *comparison) repaired(check File) File {
	values := map[string][]string{}
	maps.Copy(values, check.values)
	for _, key := range c.repair.keys {
		if c.Head.values[key] == nil || !slices.Contains(trustedKeys, key) {
			values[key] = c.Head.values[key]
		}
	}
	check.values = values
	return check
}
