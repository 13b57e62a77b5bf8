package result

// KindLintReport is the kind of a Lint.
const KindLintReport = "LintReport"

// Lint is the report of the lint command.
type Lint struct {
	APIVersion string     `json:"apiVersion"`
	Kind       string     `json:"kind"`
	Findings   []Finding  `json:"findings"` // lint findings, most severe first
	Rules      []LintRule `json:"rules"`    // the rules that ran, sorted by ID
	// Number of checks that depend on missing or unreadable resources, or that would take too long.
	NotJudged int        `json:"notJudged"`
	Unjudged  []Unjudged `json:"unjudged,omitempty"` // details of the checks that could not be completed
	Silenced  int        `json:"silenced,omitempty"` // number of findings suppressed by an annotation
	Known     int        `json:"known,omitempty"`    // number of findings omitted because they are in the baseline
	Untried   int        `json:"untried,omitempty"`  // number of findings with possible fixes that would take too long to verify
	Gaps      []Gap      `json:"gaps,omitempty"`     // limitations that make the analysis incomplete
	// Problems with input documents.
	Diagnostics []Diagnostic `json:"diagnostics,omitempty"`
	Filtered    int          `json:"filtered,omitempty"` // number of findings hidden by -n, -l or --filter-namespace
	// True if the mesh is too large to check which requests each fix breaks, so the fixes have no cost.
	FixCostsSkipped bool `json:"fixCostsSkipped,omitempty"`
	// The IDs of the rules that skipped some checks because the mesh is too large.
	LimitedRules []string `json:"limitedRules,omitempty"`
	// The command that runs only those rules, with all their checks.
	LimitedRulesCommand string `json:"limitedRulesCommand,omitempty"`
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// Unjudged is a lint check that could not be completed, for example because it needs a resource outside the input.
type Unjudged struct {
	Rule   string `json:"rule"`
	Object Ref    `json:"object,omitzero"` // the resource concerned, if any
	Text   string `json:"text"`
}

// LintRule describes a lint rule.
type LintRule struct {
	ID       string   `json:"id"`   // rule ID, such as "MA1004"
	Name     string   `json:"name"` // rule name, such as "subset-undefined"
	Severity Severity `json:"severity"`
	Title    string   `json:"title"`
	About    string   `json:"-"` // why it matters and what to do, in Markdown
}

// Severity ranks a finding by its effect on traffic.
type Severity string

// The severities, worst first.
const (
	SeverityError   Severity = "error"   // calls fail, or go to somebody else
	SeverityWarning Severity = "warning" // an object does not do what it says
	SeverityInfo    Severity = "info"    // it works, at a cost
)

// Severities are all of them, worst first.
var Severities = []Severity{SeverityError, SeverityWarning, SeverityInfo}

// Finding is one problem in the mesh.
type Finding struct {
	Rule     string   `json:"rule"` // rule ID, such as "MA1004"
	Name     string   `json:"name"` // rule name, such as "subset-undefined"
	Severity Severity `json:"severity"`
	Object   Ref      `json:"object"`          // the resource to change
	Field    string   `json:"field,omitempty"` // path of the field to change, such as "spec.http[0].route[1].destination.subset"
	Message  string   `json:"message"`
	Cause    string   `json:"cause,omitempty"`    // explanation of the finding, in full sentences
	Proxies  int      `json:"proxies"`            // number of affected proxies
	Examples []string `json:"examples,omitempty"` // the first affected workloads, as "namespace/name"
	More     bool     `json:"more,omitempty"`     // true if more workloads are affected than "examples" lists
	Symptom  string   `json:"symptom,omitempty"`  // the effect on clients, such as "503 NC"
	Fix      []Fix    `json:"fix,omitempty"`      // alternative fixes, each verified on a copy of the mesh
	// Commands that resolve the finding, if no manifest needs to change.
	Commands []string `json:"commands,omitempty"`
	// In a lint report, identifies the content of a field inside a list, so that --baseline recognizes the finding at another index.
	Fingerprint string `json:"fingerprint,omitempty"`
	// True if the finding depends on assumed sidecars or servers. Such a finding is never an error.
	Assumed bool `json:"assumed,omitempty"`
	// Unproven is true if the finding rests on another assumption, such as a chart's values or a default memory limit.
	Unproven bool `json:"-"`
	// In a diff report, true if the new finding proves a mistake that no request shows, and so matches --fail-on unreachable.
	Mistake bool `json:"mistake,omitempty"`
}

// Same reports a finding of the same rule on the same field, wherever the object stands.
func (f *Finding) Same(o *Finding) bool { return f.SameObject(o) && f.Field == o.Field }

// SameObject reports a finding of the same rule on the same object.
func (f *Finding) SameObject(o *Finding) bool {
	return f.Rule == o.Rule && f.Object.Kind == o.Object.Kind && f.Object.Namespace == o.Object.Namespace && f.Object.Name == o.Object.Name &&
		f.Object.Cluster == o.Object.Cluster
}

// FindingChanges compares the findings of two meshes. Each list starts with the most severe.
type FindingChanges struct {
	New   []Finding `json:"new"`             // findings that the change introduces
	Fixed []Finding `json:"fixed,omitempty"` // findings that the change resolves
	// Findings in the changed files or resources that already existed before the change.
	Known []Finding  `json:"known,omitempty"`
	Rules []LintRule `json:"rules,omitempty"` // the rules of these findings, sorted by ID
	// The reason that lint did not run, if it did not.
	NotJudged string `json:"notJudged,omitempty"`
}
