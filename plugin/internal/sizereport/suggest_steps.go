package sizereport

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/plugin/internal/update"
)

// PreviewFile has the mesh with which a printed command compares a setting.
const PreviewFile = "preview.snap"

// InputFile replaces standard input in the commands that reports print, and SaveInput is the step that creates it.
const (
	InputFile = "input.yaml"
	SaveInput = "First save the input as " + InputFile + ", because standard input cannot be read again."
)

// Commands has the parts of the command lines that a suggest report prints. Each has the user's input and connection flags.
type Commands struct {
	Suggest, Apply  string
	SuggestAnywhere string // Suggest with absolute paths
	Workloads       string // Suggest with --per workload
	Delete          string
	Diff            string // includes the manifests if Directory is set; it is then empty if the input has none
	Preview         string // takes the flags of a setting; it can have several lines
	Check           string // finds the hosts that the Sidecars omit
	Snapshot        string // empty if no step needs a snapshot
	SaveAgain       string // saves the cluster, of which the input is a copy, to a new file
	Scope           string // empty unless the saving can be confirmed in a cluster

	// NewSnapshots are file names for Snapshot, one for each Sidecar step. None exists yet, because an earlier one can be the baseline.
	NewSnapshots     []string
	DiffIsOnSnapshot bool // Diff needs --on with that file
	FileExists       bool // the path for --update already has Sidecars

	File          string // of --update, or the input file that suggest generated; can be empty
	Directory     string // for --update, if the Sidecars belong with a repository's deployers; can be empty
	Canary        bool
	Demo          bool
	Stdin         bool // the commands read InputFile
	Live          bool // the input includes a cluster
	Running       bool // the input is a cluster, or a copy of one
	AllNamespaces bool // -n would select the Sidecars of one namespace
	ProxyLogs     bool // Suggest has --proxy-logs

	// RepairPlaces has the Sidecars from manifests that lack a host. A place has no file if --update cannot edit the Sidecar.
	RepairPlaces map[source.ID]delivery.Place
}

// Update returns the command that writes the proposals to a file without losing the Sidecars in it.
func (c Commands) Update(r *suggest.Report) string {
	if r.Traffic == nil && c.File != "" {
		c.Suggest += " --declared-only"
	} else if r.Traffic == nil {
		c.Suggest += " --prometheus auto"
	}
	if c.Canary {
		return c.Suggest + " -o yaml > " + c.Target()
	}
	return c.Suggest + " --update " + shell.Join(c.Target())
}

// Target returns the path to which the printed commands write the Sidecars.
func (c Commands) Target() string {
	if c.Canary {
		return "canary.yaml"
	}
	return cmp.Or(c.Directory, c.File, update.DefaultFile)
}

// repair returns the command that adds the missing hosts of a namespace. name is the path for --update, or empty.
func (c Commands) repair(r *suggest.Report, namespace, name string) string {
	if r.Traffic == nil {
		c.Suggest += " --declared-only"
	}
	if c.AllNamespaces {
		c.Suggest += " -n " + shell.Join(namespace)
	}
	if name == "" {
		return c.Suggest + " --add-only -o yaml"
	}
	return c.Suggest + " --add-only --update " + shell.Join(name)
}

// repairPath returns the path that contains the Sidecars of some findings, because a repair must add every missing host.
// It returns "" if --update can edit none of them.
func (c Commands) repairPath(findings ...*suggest.Finding) (common string) {
	for _, finding := range findings {
		place := c.repairPlace(finding)
		if place.IsPatch { // --update does not accept a kustomization file
			place.File = slashpath.Dir(place.File)
		}
		common = cmp.Or(common, place.File)
		for place.File != "" && !contains(common, place.File) {
			common = slashpath.Join(common, "..")
		}
	}
	return common
}

func contains(dir, name string) bool {
	relative, err := slashpath.Rel(source.RealPath(dir), source.RealPath(name))
	return err != nil || filepath.IsLocal(relative) // paths on different volumes have no common directory
}

func (c Commands) afterRepair(r *suggest.Report, finding *suggest.Finding) textui.Note {
	switch place := c.repairPlace(finding); {
	case finding.OwnerReason() != "":
		return textui.Note{Text: finding.OwnerReason() + " Add the printed hosts through the owner."}
	case place.File == "":
		return textui.Note{
			Text: "--update cannot edit " + r.SourceOf(finding) + ". Copy the printed hosts to its template, values or patch, and commit that.",
		}
	case place.Rendered:
		return c.deployStep([]delivery.Place{place}, finding.ManagedBy)
	case place.File != searchedDirectory, finding.ManagedBy != "":
		return c.rollout(place.File, finding.ManagedBy)
	}
	return textui.Note{Text: "Deploy the file that the command changes."}
}

// searchedDirectory makes a repair find the source of a Sidecar. A guessed file name would become a second source.
const searchedDirectory = "."

// forRepairOf returns commands that also work in another directory, if the user must find the source of a cluster's Sidecar.
func (c Commands) forRepairOf(finding *suggest.Finding) Commands {
	if c.Running && c.repairPlace(finding).File == searchedDirectory {
		c.Suggest = cmp.Or(c.SuggestAnywhere, c.Suggest)
	}
	return c
}

func (c Commands) repairPlace(finding *suggest.Finding) delivery.Place {
	if finding.OwnerReason() != "" {
		return delivery.Place{}
	}
	if place, isKnown := c.RepairPlaces[delivery.SidecarID(finding.Sidecar.Namespace, finding.Sidecar.Name)]; isKnown {
		return place
	}
	return delivery.Place{File: cmp.Or(c.File, searchedDirectory)}
}

// rollout returns the step that deploys a file. Only a cluster's Sidecars without a manager are applied with kubectl.
func (c Commands) rollout(name, manager string) textui.Note {
	switch {
	case manager != "":
		return textui.Note{Text: "Commit the file. " + manager + " deploys these resources, and would revert a direct change."}
	case c.Live, c.Running:
		return textui.Note{Text: "Apply the file:", Code: c.Apply + " -f " + shell.Join(name)}
	}
	return textui.Note{Text: "Commit the file, and deploy it."}
}

func managerOf(r *suggest.Report) (manager string) {
	for i := range r.Proposals {
		manager = cmp.Or(manager, r.Proposals[i].ManagedBy)
	}
	return manager
}

func nextSteps(r *suggest.Report, c Commands) []textui.Note {
	hasNothingToDo := len(r.Proposals) == 0 && (r.Traffic != nil || len(r.Notes) == 0)
	switch {
	case hasNothingToDo, incomplete(r), r.HasOnlyGateways(), LeadsWithPlan(r):
		return nil
	case r.Traffic == nil:
		const text = "Verify the changes against the traffic in your cluster's Prometheus, or specify a file with --traffic:"
		return []textui.Note{{Label: "1.", Text: text, Code: c.Suggest + " --prometheus auto"}}
	}
	return numbered(c.sidecarSteps(r, r))
}

func numbered(steps []textui.Note) []textui.Note {
	for i := range steps {
		steps[i].Label = fmt.Sprint(i+1, ".")
	}
	return steps
}

// sidecarSteps returns the steps for the proposals of sidecars, which is the report or a step of its plan.
func (c Commands) sidecarSteps(r, sidecars *suggest.Report) []textui.Note {
	steps := c.writeAndDeploy(r, sidecars)
	if c.Demo {
		return steps
	}
	if advice := logAdvice(r); advice != "" && !c.Canary {
		steps = append(steps, textui.Note{Text: advice})
	}
	if c.Scope != "" {
		steps = append(steps, textui.Note{Text: "Confirm the saving:", Code: c.Scope + " --since " + c.NewSnapshots[0]})
	}
	return append(steps, textui.Note{Text: "Check for missing hosts daily (see docs/after-rollout.md):", Code: c.Check})
}

func (c Commands) writeAndDeploy(r, sidecars *suggest.Report) []textui.Note {
	if c.DiffIsOnSnapshot {
		c.Diff += " --on " + c.NewSnapshots[0]
	}
	text := "Write the Sidecars to a file, check it, and review it:"
	write := []string{c.Update(r), c.Diff + " -f " + shell.Join(c.Target()) + " --fail-on lost"}
	deploy := c.rollout(c.Target(), managerOf(sidecars))
	if c.Directory != "" {
		text = "Write the Sidecars where the repository deploys them, check them, and review them:"
		write[1] = c.Diff + " --fail-on lost"
		deploy = textui.Note{Text: "Commit the changes, and deploy them."}
	}
	if c.Directory != "" && c.Diff == "" {
		text = "In this environment's directory of the repository that deploys the workloads, write the Sidecars, and review them:"
		write = write[:1]
	}
	if c.Snapshot != "" {
		write = slices.Insert(write, 0, c.Snapshot+" -o "+c.NewSnapshots[0])
	}
	steps := []textui.Note{{Text: text, Code: strings.Join(write, "\n")}}
	if c.Demo {
		return steps
	}
	return append(steps, deploy)
}

func printStep(p *textui.Printer, step textui.Note) {
	p.Text(step.Text)
	if step.Code != "" {
		p.Indent().Code(step.Code)
	}
}
