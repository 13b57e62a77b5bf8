package sizereport

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// UpdateSummary writes what --update changed, and how to deploy it.
func UpdateSummary(p *textui.Printer, r *suggest.Report, u *delivery.Update, c Commands) {
	if len(u.Edits) == 0 {
		p.Text(unchangedText(r, c))
	}
	for _, e := range u.Edits {
		printEdit(p, e)
	}
	for i := range r.Proposals {
		if s := r.Proposals[i].Object; r.Proposals[i].Moved() {
			p.Headline(textui.Warning, "warning:",
				fmt.Sprintf("%s is now in %s. Remove its old version from %s.", refText(s), delivery.Label(c.File), s.Source))
		}
	}
	if c.Demo {
		return
	}
	for _, note := range u.Notes {
		p.Text(note)
	}
	if len(u.Places) == 0 {
		return
	}
	printStep(p, c.deployStep(slices.Collect(maps.Values(u.Places)), managerOf(r)))
	printLeftovers(p, u)
}

func printEdit(p *textui.Printer, e delivery.Edit) {
	switch {
	case e.Application != "":
		p.Text("Added Argo CD Application " + e.Application + ", which deploys the new Sidecars, in " + e.Name + ".")
	case e.Objects > e.LogSettings:
		p.Text("Added or changed " + textui.Count(e.Objects-e.LogSettings, "Sidecar", "Sidecars") + " in " + e.Name + ".")
	case e.Objects+e.Listed+e.Revised+e.Recorded > 0:
	case e.Created:
		p.Text("Created " + e.Name + ".")
	default:
		p.Text("Updated only comments in " + e.Name + ".")
	}
	if e.Revised > 0 {
		p.Text("Updated the acknowledgments of " + textui.Count(e.Revised, "Sidecar", "Sidecars") + " in " + e.Name + ". Deploy that file.")
	}
	if e.Recorded > 0 {
		p.Text("Recorded the hosts that workloads use in the annotation of " + textui.Count(e.Recorded, "Sidecar", "Sidecars") +
			" in " + e.Name + ". No proxy changes.")
	}
	if e.LogSettings > 0 {
		p.Text("Added " + textui.Count(e.LogSettings, "Telemetry resource", "Telemetry resources") + " to " + e.Name + ".")
	}
	if e.Listed > 0 {
		p.Text("Added " + textui.Count(e.Listed, "file", "files") + " to the resources of " + e.Name + ".")
	}
}

func unchangedText(r *suggest.Report, c Commands) string {
	switch unseen := r.UnseenNamespaces(); {
	case r.HasUnverified():
		return "No file was changed, because the Sidecars that are listed above were skipped."
	case len(unseen) > 0:
		return "No file was changed. The workloads of " + textui.Examples(unseen, fewNames) + " were not checked, because the input lacks them."
	case r.HasRequestedLogs() && len(r.AccessLogs) > len(r.NewLogSettings()):
		return "No file was changed. Edit the Telemetry resources that are listed above."
	}
	return "The content of " + delivery.Label(c.File) + " needs no change."
}

// printLeftovers writes what to delete after a revert that the deployer does not prune.
func printLeftovers(p *textui.Printer, u *delivery.Update) {
	if len(u.Leftovers) == 0 {
		return
	}
	var reasons, commands []string
	resources := map[string][]string{} // by namespace
	for _, id := range u.Leftovers {
		reasons = append(reasons, u.Places[id].NoPruning)
		resources[id.Namespace] = append(resources[id.Namespace], strings.ToLower(id.Kind)+"."+id.Group+"/"+id.Name)
	}
	for _, namespace := range slices.Sorted(maps.Keys(resources)) {
		commands = append(commands, "kubectl delete -n "+shell.Join(namespace)+" "+shell.Join(resources[namespace]...))
	}
	text := slices.Min(reasons)
	if text != slices.Max(reasons) {
		text += ", and other new resources are not pruned either"
	}
	printStep(p, textui.Note{
		Text: text + ". If you revert this commit, also delete what it adds:",
		Code: strings.Join(commands, "\n"),
	})
}

// deployStep describes how some files reach the cluster. manager is the tool that the mesh shows, which need not read the files.
func (c Commands) deployStep(places []delivery.Place, manager string) textui.Note {
	var deployers, names []string
	isRendered := false
	isUndeployed := false
	for _, place := range places {
		deployers = append(deployers, place.Deployer)
		names = append(names, place.File)
		isRendered = isRendered || place.Rendered
		isUndeployed = isUndeployed || place.IsUndeployed
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	deployers = slices.Compact(slices.Sorted(slices.Values(deployers)))
	switch {
	case deployers[0] != "":
		return textui.Note{Text: "Commit the changes. They are deployed by " + textui.Examples(deployers, 3) + "."}
	case manager != "" && !isUndeployed:
		return textui.Note{Text: "Commit the changes, and make sure that they are deployed. " + manager + " would revert a direct change."}
	case isRendered:
		return textui.Note{Text: "Commit the changes, and deploy them with Helm or Kustomize."}
	}
	step := c.rollout(names[0], "")
	if step.Code == "" {
		step.Text = "Commit the changes, and deploy them."
	}
	for _, name := range names[1:] {
		if step.Code != "" {
			step.Code += " -f " + shell.Join(name)
		}
	}
	return step
}
