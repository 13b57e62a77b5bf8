package result

// KindTestReport is the kind of a TestReport.
const KindTestReport = "TestReport"

// TestReport is the report of the test command.
type TestReport struct {
	APIVersion string     `json:"apiVersion"`
	Kind       string     `json:"kind"`
	Tests      []CallTest `json:"tests"` // test results, in the order of the test files
	Failed     int        `json:"failed"`
	NotJudged  int        `json:"notJudged,omitempty"` // number of tests that depend on unmodeled features or unreadable input
	// Problems with the mesh's input documents.
	Diagnostics []Diagnostic `json:"diagnostics,omitempty"`
	Gaps        []Gap        `json:"gaps,omitempty"` // limitations that make the test run incomplete
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// CallTest is the result of one test.
type CallTest struct {
	Name    string  `json:"name"`
	Source  Source  `json:"source,omitzero"`
	Want    string  `json:"want"` // the expected outcome
	Have    string  `json:"have"` // the actual outcome
	Passed  bool    `json:"passed"`
	Judged  bool    `json:"judged"`
	Because []Cause `json:"because,omitempty"` // causes of an unexpected outcome
	// Filters in the request path that may change the outcome at run time.
	Perhaps []string `json:"perhaps,omitempty"`
	// True if the request fails as expected, but its host is undefined and may be misspelled.
	Unknown bool `json:"unknown,omitempty"`
}

// WorseThan tells whether a call says more against the change than another one: that it ends
// otherwise than it has to, or else that it cannot be judged.
func (c *CallTest) WorseThan(other *CallTest) bool {
	rank := func(c *CallTest) int {
		switch {
		case c.Passed:
			return 0
		case !c.Judged:
			return 1
		}
		return 2
	}
	return rank(c) > rank(other)
}
