package migrate

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Before format 12, only these sentences identified the causes. They must not follow later changes of wording.
const (
	secretNumberSuffix  = " depends on a number from a Secret, so its value is unknown. The analysis uses a placeholder."
	noGatewayPodsPrefix = "This Gateway selects none of the gateways that the input installs with Istio, "
)

// migrateGapCodes adds the codes and fields that earlier formats did not store.
func migrateGapCodes(s *snapshot.Snapshot) {
	effect.MarkStoredDownloads(s.Gaps)
	for i := range s.Gaps {
		gap := &s.Gaps[i]
		if field, found := strings.CutSuffix(gap.Text, secretNumberSuffix); found {
			gap.Code = effect.SecretNumberCode
			gap.Field = field
		} else if strings.HasPrefix(gap.Text, noGatewayPodsPrefix) {
			gap.Code = effect.NoGatewayPodsCode
		}
	}
	for _, remote := range s.Remotes {
		migrateGapCodes(remote.Snapshot)
	}
}
