package suggest

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// HidesUnused reports whether the note makes unused Services private. Requests from sidecars then still arrive, as passthrough.
func (n *Note) HidesUnused() bool { return n.hidesUnused }

// HidingNote returns the change that hides unused Services, or nil.
func (r *Report) HidingNote() *Note {
	if i := slices.IndexFunc(r.Notes, func(n Note) bool { return n.hidesUnused }); i >= 0 {
		return &r.Notes[i]
	}
	return nil
}

// StepsWithoutCommand returns the steps that Commands does not perform.
func (n *Note) StepsWithoutCommand() []string {
	return slices.DeleteFunc(slices.Clone(n.Steps), func(step string) bool { return slices.Contains(n.commandSteps, step) })
}

// annotateCommand is a kubectl command for some Services of one namespace.
type annotateCommand struct {
	namespace string
	overwrite bool   // they have the annotation, so a rollback must restore it instead of removing it
	earlier   string // the value of that annotation
	services  []string
}

func (c *annotateCommand) line(kubectl, exportTo string) string {
	args := slices.Concat([]string{"svc", "-n", c.namespace}, c.services)
	if c.overwrite {
		args = append(args, "--overwrite")
	}
	return kubectl + " " + shell.Join(args...) + " " + exportToAnnotation + "=" + shell.Quote(exportTo)
}

// hideNote makes some Services private, in one change.
func (a *advisor) hideNote(refs []result.Ref) candidate {
	subject := textui.Count(len(refs), "unused Service", "unused Services")
	c := candidate{Note{
		Kind: ExportTo, name: "exportTo on " + subject, Title: "Hide " + subject, hidesUnused: true,
		Risk: "Remove the annotation before you route to such a Service, or add its pods to the mesh.",
	}, withOwnServices(a.snap)}
	var commands []annotateCommand
	for _, ref := range refs {
		step := exportService(c.snap, ref, nil)
		c.Steps = append(c.Steps, step)
		c.namespaces = append(c.namespaces, ref.Namespace)
		service := &snapshot.Find(a.snap.Services, inventory.KeyOf(ref)).Meta
		if !a.isInCluster(service) || revertsAnnotation(service) {
			continue
		}
		c.commandSteps = append(c.commandSteps, step)
		commands = addToCommands(commands, service)
	}
	kubectl := cmp.Or(a.Annotate, "kubectl annotate")
	for _, command := range commands {
		c.Commands = append(c.Commands, command.line(kubectl, "."))
		if command.overwrite {
			c.RestoreCommands = append(c.RestoreCommands, command.line(kubectl, command.earlier))
		}
	}
	return c
}

func addToCommands(commands []annotateCommand, service *snapshot.Meta) []annotateCommand {
	earlier, overwrite := service.Annotations[exportToAnnotation]
	i := slices.IndexFunc(commands, func(c annotateCommand) bool {
		return c.namespace == service.Namespace && c.overwrite == overwrite && c.earlier == earlier
	})
	if i < 0 {
		return append(commands, annotateCommand{service.Namespace, overwrite, earlier, []string{service.Name}})
	}
	commands[i].services = append(commands[i].services, service.Name)
	return commands
}

func hasExportTo(service *snapshot.Meta) bool {
	_, found := service.Annotations[exportToAnnotation]
	return found
}

// revertsAnnotation reports whether the tool that deploys a Service would undo kubectl annotate.
// A Flux Kustomization removes the fields that kubectl sets. Helm and Argo CD only restore the fields of their own manifests.
func revertsAnnotation(service *snapshot.Meta) bool {
	return service.ManagedBy != nil && (service.ManagedBy.Kind == reconciler.FluxKustomization || hasExportTo(service))
}

// isInCluster is false for a Service from a repository. The output of kubectl get has UIDs, or running pods in the same file.
func (a *advisor) isInCluster(service *snapshot.Meta) bool {
	isWritten := slices.ContainsFunc(a.Manifests, func(object runtime.Object) bool {
		s, ok := object.(*corev1.Service)
		isSame := ok && s.Namespace == service.Namespace && s.Name == service.Name
		return isSame && s.UID == ""
	})
	if !isWritten {
		return a.snap.Running()
	}
	sameFile := snapshot.Snapshot{
		Pods: slices.DeleteFunc(slices.Clone(a.snap.Pods), func(pod snapshot.Pod) bool { return pod.Source.File != service.Source.File }),
	}
	return sameFile.Running()
}
