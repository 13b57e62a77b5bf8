package suggest

import "strings"

// unfitTrafficError reports that the traffic data cannot show what the proxies of the input need.
type unfitTrafficError struct {
	problem  string
	remedies []string // sentences without a final period
}

func unfitTraffic(problem string, remedies ...string) *unfitTrafficError {
	return &unfitTrafficError{problem: problem, remedies: remedies}
}

func (e *unfitTrafficError) Error() string {
	return strings.Join(append([]string{e.problem}, e.remedies...), ". ")
}
