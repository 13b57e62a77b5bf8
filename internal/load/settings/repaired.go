package settings

import (
	"maps"
	"reflect"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// trustedKeys select what a job reads outside the manifests, and where it finds accepted changes. A change can only remove them.
var trustedKeys = []string{"on", "chart-dir", "accepted"}

// WithHeadSettings returns a plan for an environment that cannot be checked with the base's settings, for some cause.
// It uses the head's settings for both sides, and adds a blocking gap, so that the change that repairs them can be accepted.
// It returns nil if the settings of the environment are the same on both sides.
func (p *Plan) WithHeadSettings(name string, cause error) *Plan {
	c, err := p.files.forEnvironment(name)
	if err != nil || c.Base.tree == nil || c.Base.Name == "" || c.Head.Name == "" || reflect.DeepEqual(c.Base.values, c.Head.values) {
		return nil
	}
	problem, _, _ := strings.Cut(cause.Error(), "\n")
	gap := effect.Unknown("settings-replaced", c.fileRef(c.Head.Name),
		effect.Problem("the earlier settings do not work, so the new ones were used both before and after the change.").
			Explain("With the earlier settings, the error is: %s", effect.Wording(problem)).
			Next("Check that the new settings still cover everything that you deploy."))
	gap.Blocks = result.BlocksAll
	repaired := *p
	repaired.files = new(*p.files)
	repaired.files.repair = []result.Gap{effect.Bind(gap, c.Head.values)}
	return &repaired
}

// repairedCheck is baseCheck for the plan of WithHeadSettings.
func (c *comparison) repairedCheck() File {
	check := c.Head.File
	check.values = maps.Clone(check.values)
	for _, key := range trustedKeys {
		if check.values[key] != nil {
			check.values[key] = c.Base.values[key]
		}
	}
	return check
}
