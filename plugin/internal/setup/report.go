package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// Print describes what was found. Installers come first, because without their output the rest is an incomplete picture.
func (r *Repository) Print(p *textui.Printer) {
	for _, installer := range r.Installers {
		if installer.IsIstio || r.declares(&installer) {
			continue
		}
		fix := `List the charts under "releases" in ` + settings.FileName +
			", or run init with --render and a command that prints all manifests, such as:"
		p.Finding(textui.Finding{
			Style: textui.Warning, Label: "warning", Location: installer.Source.String(),
			Headline: installer.Tool + " installs Helm charts with values that mesh-audit does not use",
			Notes:    []textui.Note{{Label: "fix", Text: fix, Code: installer.Command}},
		})
	}
	if len(r.Environments) == 0 {
		return
	}
	p.Paragraph("Found " + textui.Count(len(r.Environments), "environment", "environments") + ".")
	for i, e := range r.Environments {
		heading := e.Name
		if i == 0 && len(r.Environments) > 1 {
			heading += " (default)"
		}
		e.print(p.Section("Environment " + heading))
	}
	r.printUnassigned(p)
	p.Blank()
}

func (r *Repository) printUnassigned(p *textui.Printer) {
	if len(r.Unassigned) == 0 {
		return
	}
	section := p.Section("Not in any environment")
	section.Paragraph(some(r.Unassigned, maxPaths))
	fix := "If one of these paths is deployed, add it to its environment in " + settings.FileName +
		`: a chart under "releases" with its values, and other paths under "filename".` +
		` Otherwise, add it to "exclude", so that an edit of its routes does not block a check.`
	if r.Root != "." {
		fix += " In that file, paths start at the repository's root."
	}
	section.Notes(append(r.conflictNotes(), textui.Note{Label: "fix", Text: fix})...)
}

// conflictNotes explains why paths cannot be in the same environment as others.
func (r *Repository) conflictNotes() (notes []textui.Note) {
	const maxConflicts = 3
	for _, c := range r.conflicts[:min(len(r.conflicts), maxConflicts)] {
		name := strings.TrimPrefix(c.Object.Namespace+"/"+c.Object.Name, "/")
		notes = append(notes, textui.Note{Label: "cause", Text: fmt.Sprintf(
			"%s is excluded, because it and %s define %s %s differently. If both are deployed to one cluster, keep one definition.",
			c.Sources[0], c.Sources[1], c.Object.Kind, name)})
	}
	if more := len(r.conflicts) - maxConflicts; more > 0 {
		notes = append(notes, textui.Note{Label: "cause", Text: textui.Count(more, "more path has", "more paths have") + " such a conflict."})
	}
	return notes
}

func (e *Environment) print(p *textui.Printer) {
	choice := e.Choice
	choice.Offline = false
	gateways := "none"
	if len(e.Gateways) > 0 {
		gateways = strings.Join(e.Gateways, ", ")
	}
	notes := []textui.Note{
		{Label: "input", Text: cmp.Or(shell.Join(choice.Arguments()...), "the output of --render")},
		{Label: "Istio", Text: e.describeVersions()},
		{Label: "gateways", Text: gateways},
		{Label: "mesh", Text: textui.Count(e.Proxies, "proxy", "proxies") + ", " + textui.Count(e.Services, "service", "services")},
	}
	if len(e.Releases) > 0 {
		notes = append(notes, textui.Note{Label: "copied", Text: "The literal values of " + textui.Count(len(e.Releases), "release", "releases") +
			` from scripts, Skaffold or Terraform. Add other values under "releases" in ` + settings.FileName + ", and keep the list up to date."})
	}
	p.Notes(append(notes, e.advice()...)...)
}

func (e *Environment) advice() []textui.Note {
	return append(notesFor("problem", e.Obstacles), notesFor("missing", e.Missing)...)
}

func notesFor(label string, list []Missing) (notes []textui.Note) {
	for _, missing := range list {
		notes = append(notes, textui.Note{Label: label, Text: missing.What}, textui.Note{Label: "fix", Text: missing.Remedy})
	}
	return notes
}

func (e *Environment) describeVersions() string {
	if e.Version != nil {
		return fmt.Sprintf("%s (%s)", e.Version.Version, e.Version.Source)
	}
	var versions []string
	for _, plane := range e.ControlPlanes {
		if i := slices.IndexFunc(e.Releases, func(r render.DeclaredRelease) bool { return r.Source == plane.Ref.Source }); i >= 0 {
			plane.Ref.Source = e.installerOf(&e.Releases[i]).Source
		}
		switch {
		case plane.VersionAssumed:
			versions = append(versions, plane.Version+" (assumed)")
		case plane.Ref.Source.File != "":
			versions = append(versions, fmt.Sprintf("%s (%s)", plane.Version, plane.Ref.Source))
		default:
			versions = append(versions, plane.Version)
		}
	}
	return strings.Join(slices.Compact(versions), ", ")
}

// CheckCommand returns the command that checks uncommitted changes.
func (r *Repository) CheckCommand() string {
	command := "kubectl mesh-audit diff --base HEAD --fail-on lost,unreachable"
	if r.Generator != "" {
		command += " " + shell.Join("--render", r.Generator)
	}
	if r.Environments[0].needsDownloads {
		return command + " --allow-network=known"
	}
	return command
}
