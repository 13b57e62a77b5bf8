package result

// SizeChange is a change in the configuration of proxies that exist before and after. It is large, or exceeds a size limit.
type SizeChange struct {
	// The workload with the largest relative change, as "namespace/name".
	Workload string `json:"workload"`
	// The configuration size of one of its proxies.
	Bytes Growth `json:"bytes"`
	// Number of proxies with such a change.
	Proxies int `json:"proxies"`
	// The size change summed over those proxies.
	TotalBytes int64 `json:"totalBytes"`
	// IDs of the entries in "inputs" that cause the workload's change, largest effect first.
	Inputs []string `json:"inputs,omitempty"`
	// True if a search among the edits confirmed the first of those inputs. A report whose changes are measured needs no search.
	Confirmed bool `json:"confirmed,omitempty"`
	// Ways to limit growth, largest saving first.
	Remedies []Remedy `json:"remedies,omitempty"`
	// Services are the Services and ServiceEntries whose configuration grows, largest first.
	Services []Ref `json:"-"`
	// Groups are the IDs of the groups of those proxies.
	Groups []string `json:"-"`
}

// Remedy is a further change that reduces proxy configuration, and keeps the requests of every known client working.
type Remedy struct {
	Title string   `json:"title"`
	Steps []string `json:"steps"`
	Risk  string   `json:"risk"`
	// Number of proxies whose configuration shrinks.
	Proxies int `json:"proxies"`
	// Their mean configuration size without and with the remedy.
	PerProxy Growth `json:"perProxy"`
	// The saving, summed over all proxies.
	SavedBytes int64 `json:"savedBytes"`
	// True if the change would exceed a size limit of --fail-on even with this remedy.
	ExceedsLimit bool `json:"exceedsLimit,omitempty"`
}
