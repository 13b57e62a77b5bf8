package effect

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// PendingSettingsCode marks the gaps of PendingSettings. Their facts are the names of the settings.
const PendingSettingsCode result.GapCode = "pending-settings"

// PendingSettings records that the new pods of a workload get the settings of an earlier change. It blocks no check.
// Without a workload, it covers the pods that restart because the change edits proxy settings or an EnvoyFilter.
func PendingSettings(workload result.Ref, settings []string) result.Gap {
	return result.Gap{
		Kind: result.Assumed, Code: PendingSettingsCode, Object: workload, Facts: settings,
		Text: "the new pods get settings that have changed since the running pods started: " + strings.Join(settings, ", "),
	}
}
