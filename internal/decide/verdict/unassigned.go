package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// maxUnassigned is the number of files that the warning names.
const maxUnassigned = 10

// reportUnassigned names the changed files with mesh resources that are outside every environment.
// An unchanged environment reads no changed file, so only the analyzed ones count.
func reportUnassigned(checks []*Check) {
	var report *result.Diff
	var files []string
	for _, c := range checks {
		switch {
		case c.state == unread || c.state == invalid: // its files are unknown
			return
		case c.state != checked:
		case report == nil:
			report, files = c.Report, slices.Clone(c.outside)
		default:
			files = slices.DeleteFunc(files, func(name string) bool { return !slices.Contains(c.outside, name) })
		}
	}
	if len(files) == 0 {
		return
	}
	names := strings.Join(files[:min(len(files), maxUnassigned)], ", ")
	if len(files) > maxUnassigned {
		names += fmt.Sprintf(" and %d more", len(files)-maxUnassigned)
	}
	report.Warnings = slices.Insert(report.Warnings, 0, result.Warning{
		Text: "Changed, but in no environment that was checked: " + names + ". Add deployed files to an environment in " +
			settings.FileName + ".",
	})
}
