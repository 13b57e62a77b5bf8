package suggest

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// unfitTrafficError reports that the traffic data cannot show what the proxies of the input need.
type unfitTrafficError struct{ effect.Message }

// unfitTraffic takes the remedies as sentences without a final period.
func unfitTraffic(problem string, remedies ...string) *unfitTrafficError {
	return &unfitTrafficError{effect.Problem("%s", problem).Next("%s", strings.Join(remedies, ". "))}
}

func (e *unfitTrafficError) Error() string { return e.String() }
