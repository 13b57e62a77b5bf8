package effect

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// PendingSettingsCode marks the gaps of PendingSettings. Their facts are the names of the settings.
const PendingSettingsCode result.GapCode = "pending-settings"

// PendingSettings records that new pods get the settings of an earlier change. It blocks no check.
// edited is their workload.
func PendingSettings(edited result.Ref, settings []string) result.Gap {
	return result.Gap{
		Kind: result.Assumed, Code: PendingSettingsCode, Object: edited, Facts: settings,
		Text: "the new pods get settings that have changed since the running pods started: " + strings.Join(settings, ", "),
	}
}

// InjectionSetting is the pending setting of a pod that gains or loses its sidecar.
const InjectionSetting = "sidecar injection"

// DecidesRequests reports whether a pending setting changes how a proxy captures or routes requests.
// Others, such as the proxy's version or concurrency, rarely break one.
func DecidesRequests(setting string) bool {
	return setting == InjectionSetting || setting == "interceptionMode" || strings.HasPrefix(setting, "ISTIO_META_")
}
