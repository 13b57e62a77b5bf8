package update

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/plugin/internal/setup"
)

// Run describes the evidence behind an update.
type Run struct {
	Export       *savedtraffic.File // from Prometheus; can be nil
	TrafficFiles []string           // of --traffic
	Version      string             // of mesh-audit
}

// SupplyCheck saves the traffic behind an update in the environment's file, so that the pull request check has the same evidence.
// The notes say what was saved, and what the check still lacks. It saves nothing unless the repository's manifests have changed.
func (e *Environment) SupplyCheck(ctx context.Context, written *delivery.Update, run Run) (notes []textui.Note, err error) {
	if written == nil || e.all.Name == "" || !e.repository.Changes(written, e.all.Name) {
		return nil, nil
	}
	data, otherFiles := e.datedTraffic(run)
	isOutsideEnvironments := e.Name == "" && len(e.all.Environments()) > 0
	if isOutsideEnvironments {
		if data != nil {
			notes = append(notes, textui.Note{Text: notSaved + "No environment is selected. " +
				"To save the data, discard this change, and run the command again with --environment."})
		}
		return notes, nil
	}
	hasSetting := len(e.own.Values(settings.TrafficKey)) > 0
	if data != nil && hasSetting {
		text, err := e.saveTraffic(ctx, data)
		if err != nil {
			return nil, err
		}
		notes = append(notes, textui.Note{Text: text})
	}
	job := setup.FindJob(slashpath.Dir(e.all.Name), run.Version)
	if job.File == "" && len(e.own.Values("fail-on")) == 0 {
		return notes, nil
	}
	switch {
	case data == nil && len(otherFiles) == 0:
	case job.HasTrafficFlag:
		notes = append(notes, textui.Note{Text: "The job in " + job.File + " has its own traffic data, which replaces the traffic setting. " +
			"Make sure that it is current, and that it comes from this environment."})
	case len(otherFiles) > 0, !hasSetting:
		notes = append(notes, e.trafficStep(job, data != nil && !hasSetting, otherFiles))
	}
	if text := e.unseenWorkloadsStep(job, written); text != "" {
		notes = append(notes, withAcceptance(text, job))
	}
	return notes, nil
}

// withAcceptance adds the command that accepts what the job cannot analyze. A check without any proxy never passes.
func withAcceptance(text string, job setup.Job) textui.Note {
	command := "kubectl mesh-audit diff --base HEAD"
	if job.Downloads {
		command += " --allow-network=known"
	}
	return textui.Note{
		Text: text + " If the check sees at least one proxy, you can instead accept this change before you commit it:",
		Code: command + " --accept 'Verified by suggest'",
	}
}

// trafficStep says how to give the check the data that was not saved.
func (e *Environment) trafficStep(job setup.Job, needsSavedFile bool, otherFiles []string) textui.Note {
	text := "The pull request check lacks this traffic data, so it can fail. "
	top := slashpath.Dir(e.all.Name)
	var listed []string
	for _, name := range e.own.Values(settings.TrafficKey) {
		listed = append(listed, relativeTo(top, name))
	}
	if len(listed) == 0 && job.File != "" && !job.IsCurrent {
		text += "First upgrade the job in " + job.File + " to this version of mesh-audit, because earlier versions reject the traffic setting. " +
			`"kubectl mesh-audit init --dry-run --ci ` + job.System + `" prints the new job. `
	}
	if needsSavedFile {
		listed = append(listed, settings.SuggestedTrafficFile(e.Name))
	}
	for _, name := range otherFiles {
		relative := relativeTo(top, name)
		if !filepath.IsLocal(relative) {
			relative = strings.TrimSuffix(settings.SuggestedTrafficFile(e.Name), ".json") + "-" + filepath.Base(name)
			text += "Copy " + name + " to " + slashpath.Join(top, relative) + ". "
		}
		listed = append(listed, relative)
	}
	text += "Set this key " + e.describeSettings() + ", and merge that edit before this change"
	if needsSavedFile {
		text += ". Then discard this change, and run the command again"
	}
	list, _ := json.Marshal(listed) // strings always have an encoding, and JSON is valid YAML
	return textui.Note{Text: text + ":", Code: settings.TrafficKey + ": " + string(list)}
}

func (e *Environment) describeSettings() string {
	if e.Name == "" {
		return "in " + e.all.Name
	}
	return "for environment " + e.Name + " in " + e.all.Name
}

// unseenWorkloadsStep returns "" unless the run has seen workloads that the check might not render.
func (e *Environment) unseenWorkloadsStep(job setup.Job, written *delivery.Update) string {
	if len(e.own.Values("on")) > 0 {
		return ""
	}
	namespaces := e.repository.NamespacesFromElsewhere(written)
	if len(namespaces) == 0 || !e.input.Mesh.Running() {
		return e.chartsStep(job)
	}
	return "The pull request check cannot render all workloads of " + textui.Examples(namespaces, shownExamples) +
		", so it can fail. Commit a snapshot of the cluster, and set on " + e.describeSettings() + ". Merge that edit before this change."
}

func (e *Environment) chartsStep(job setup.Job) string {
	typed := &e.input.Rendering
	missing := e.repository.UnrenderedCharts()
	hasOwnCharts := !slices.Equal(typed.ChartDirs, e.own.Values("chart-dir"))
	hasDownloads := typed.Network == render.NetworkAllowed || typed.Network == render.NetworkKnown
	hasUnrenderedWorkloads := len(missing) > 0 && e.input.Mesh.Running()
	if !hasOwnCharts && !hasUnrenderedWorkloads && (!hasDownloads || job.Downloads) {
		return ""
	}
	text := "The pull request check needs the remote charts"
	if len(missing) > 0 {
		text += " (" + textui.Examples(missing, shownExamples) + ")"
	}
	text += " to see their workloads. "
	if !job.Downloads {
		text += "Let it download them with --allow-network=known. "
	}
	return text + "Without them, it assumes those workloads. If it then fails, " +
		"commit the chart archives or a snapshot of the cluster, and set chart-dir or on " +
		e.describeSettings() + ". Merge that edit before this change."
}
