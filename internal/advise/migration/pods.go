package migration

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// restartAnnotation changes a pod template only so that its pods restart.
const restartAnnotation = "mesh-audit/restart"

func (w *workload) isPatchable() bool { return apiVersions[w.Kind] != "" && w.manager == "" }

// rollsOut reports whether a change to the template replaces all pods of a workload, and kubectl rollout can wait for that.
func (w *workload) rollsOut() bool {
	return w.isPatchable() && !w.hasManualRollout && slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet"}, w.Kind)
}

// editPods changes the pod labels of a workload, and optionally removes its istio-proxy container. It reports whether anything changes.
func (d *draft) editPods(step *Step, w *workload, wanted map[string]string, removesProxy bool) bool {
	current := withLabels(w.spec().Labels, d.plannedLabels[w])
	edits, reverse := labelEdits(current, wanted), reverseEdits(current, wanted)
	if len(edits) == 0 && !removesProxy {
		return false
	}
	d.plannedLabels[w] = wanted
	if w.isImmutable { // see immutableJobRisks
		return false
	}
	step.edited = append(step.edited, w)
	path := podLabelsPath(w.Kind)
	p := Patch{Resource: targetOf(w.Key), MergePatch: nested(edits, path...)}
	change := describeEdit(edits, removesProxy)
	if removesProxy {
		p.StrategicMergePatch = withoutProxy(w, edits)
	}
	undoByHand := "# Restore the previous pod template of " + w.String() + "."
	switch {
	case !w.isPatchable():
		owner := cmp.Or(w.manager, w.Kind)
		step.locate(d.originOf(w.Key), "Edit "+owner+" "+w.String())
		instruction := "In the " + owner + " of " + w.String() + ", " + change + "."
		step.run("# " + instruction)
		step.manualEdits = append(step.manualEdits, instruction)
		step.undoWith(undoByHand)
		d.addLoss(w.Namespace, w.ref, fmt.Sprintf("The plan must %s, but a controller creates these pods from a %s.", change, owner),
			"With --force, the steps say when to edit that resource by hand.")
	case w.maintainer != "":
		instruction := "For " + w.Kind + " " + w.String() + ", " + change + " in " + w.maintainer + "."
		step.locate(d.originOf(w.Key), "Edit "+w.Kind+" "+w.String())
		step.run(textui.Clean("# " + instruction))
		step.manualEdits = append(step.manualEdits, instruction)
		step.undoWith(undoByHand)
	case w.Kind == "Job":
		d.addPatch(step, p, "# A running Job cannot be patched. Let "+w.String()+" finish. In its manifest, "+change+".", undoByHand)
	case removesProxy && w.Kind == "Rollout": // custom resources do not accept strategic merge patches
		d.addPatch(step, p, "# In the Rollout "+w.String()+", "+change+".", undoByHand)
	case removesProxy:
		d.removeProxy(step, w, p, nested(reverse, path...))
	default:
		d.addPatch(step, p, mergeCommand(w.Key, p.MergePatch), mergeCommand(w.Key, nested(reverse, path...)))
	}
	return true
}

// describeEdit returns an instruction for a pod template, in the imperative.
func describeEdit(labelEdits object, removesProxy bool) string {
	var changes []string
	if len(labelEdits) > 0 {
		changes = append(changes, "change the pod labels ("+strings.Join(labelArguments(labelEdits), " ")+")")
	}
	if removesProxy {
		changes = append(changes, "remove the "+snapshot.ProxyContainerName+" container")
	}
	return strings.Join(changes, " and ")
}

// templatePath returns the field of a workload that has the metadata and spec of its pods.
func templatePath(kind string) []string {
	labels := podLabelsPath(kind)
	return labels[:len(labels)-2]
}

func inTemplate(kind string, fields object) object { return nested(fields, templatePath(kind)...) }

func proxyList(w *workload) string {
	if w.template.Proxy.Native {
		return "initContainers"
	}
	return "containers"
}

// withoutProxy returns one patch for the labels and the container. A pod with the container but no injection could not start.
func withoutProxy(w *workload, labelEdits object) object {
	removal := []any{object{"name": snapshot.ProxyContainerName, "$patch": "delete"}}
	return inTemplate(w.Kind, object{"metadata": object{"labels": labelEdits}, "spec": object{proxyList(w): removal}})
}

// removeProxy saves the pod template for the undo, because a snapshot lacks most fields of a container.
func (d *draft) removeProxy(step *Step, w *workload, p Patch, reverse object) {
	path := templatePath(w.Kind)
	saved := inTemplate(w.Kind, object{"metadata": reversedMetadata(reverse, path), "spec": object{proxyList(w): "CONTAINERS"}})
	before, after, _ := strings.Cut(toJSON(saved), `"CONTAINERS"`)
	jsonPath := fmt.Sprintf("jsonpath={%q}{.%s.spec.%s}{%q}", before, strings.Join(path, "."), proxyList(w), after)
	save := kubectl("get", w.Key, "-o", jsonPath) + " > " + backupName(w.Key)
	d.addPatch(step, p, save+" && "+kubectl("patch", w.Key, "-p", toJSON(p.StrategicMergePatch)),
		kubectl("patch", w.Key, "--type=merge", "--patch-file")+" "+backupName(w.Key))
}

func reversedMetadata(reverse object, templatePath []string) any {
	for _, field := range templatePath {
		reverse, _ = reverse[field].(object)
	}
	return reverse["metadata"]
}

// restart edits a pod template without changing what it means. The value differs from any that the template already has.
func (d *draft) restart(step *Step, w *workload) {
	if w.rollsOut() && w.maintainer == "" {
		annotate := func(value any) object {
			return inTemplate(w.Kind, nested(value, "metadata", "annotations", restartAnnotation))
		}
		d.patch(step, w.Key, annotate(strconv.FormatUint(uint64(w.templateDigest), 36)), annotate(nil))
	}
}

// awaitPods ends a step with the replacement of some workloads' pods, and does the same for its undo.
func (d *draft) awaitPods(step *Step, workloads []*workload) {
	for _, w := range workloads {
		var command, inCommit string
		isUnchanged := w.maintainer != "" && !slices.Contains(step.edited, w)
		switch {
		case w.running == 0:
			continue
		case w.rollsOut() && isUnchanged:
			command = kubectl("rollout restart", w.Key) + " && " + kubectl("rollout status", w.Key)
			step.restartCommands = append(step.restartCommands, kubectl("rollout restart", w.Key))
		case w.rollsOut():
			command = kubectl("rollout status", w.Key)
			inCommit = fmt.Sprintf("# Wait until %s %s has replaced all its pods.", w.Kind, w)
			if d.originOf(w.Key).ManagedBy != "" {
				command = inCommit
			}
		case w.runsToCompletion():
			command = fmt.Sprintf("# Wait until the running pods of %s %s have finished.", w.Kind, w)
		case w.hasManualRollout:
			command = fmt.Sprintf("# %s %s does not replace all its pods itself (OnDelete, a partition or a pause). "+
				"Resume its rollout, or delete its pods one at a time.", w.Kind, w)
		case w.Kind == "Rollout" && w.isPatchable() && !isUnchanged:
			command = fmt.Sprintf("# Promote Rollout %s, and wait until its old pods are gone.", w)
		default:
			command = fmt.Sprintf("# Re-create the pods of %s %s, and wait until they are ready.", w.Kind, w)
		}
		if !w.rollsOut() && !w.runsToCompletion() {
			step.manualRestarts = append(step.manualRestarts, strings.TrimPrefix(command, "# "))
		}
		inCommit = cmp.Or(inCommit, command)
		step.Commands = append(step.Commands, command)
		step.Undo = append(step.Undo, command)
		step.inCommit.commands = append(step.inCommit.commands, inCommit)
		step.inCommit.undo = append(step.inCommit.undo, inCommit)
		if !w.runsToCompletion() {
			step.Restarts = append(step.Restarts, w.String())
		}
	}
}

// runsToCompletion reports a workload whose pods no step restarts.
func (w *workload) runsToCompletion() bool { return w.Kind == "Job" || w.Kind == "CronJob" }

// describeRestarts ends a step's title with what happens to the pods, and adds what to wait for.
// Only the workloads that restart get new pods, so the condition ready applies to them alone.
func (s *Step) describeRestarts(workloads []*workload, verb, ready string) {
	jobs := filter(workloads, (*workload).runsToCompletion)
	restart := ", which restarts the pods"
	if len(s.restartCommands) > 0 {
		restart = ", and restart the pods"
	}
	switch len(jobs) {
	case 0:
		s.Title += restart
		s.Ready = []string{ready}
		return
	case len(workloads):
		s.Title += ". No pod restarts"
	default:
		s.Title += restart + ", except those of Jobs"
		s.Ready = []string{"Except for Jobs: " + ready}
	}
	for _, kind := range []struct{ name, when string }{{"Job", "when it is recreated"}, {"CronJob", "with its next run"}} {
		if names := namesOf(filter(jobs, func(w *workload) bool { return w.Kind == kind.name })); len(names) > 0 {
			s.Title += fmt.Sprintf(". A %s %s %s", kind.name, verb, kind.when)
			s.Ready = append(s.Ready, fmt.Sprintf("The pods of %s %s that started before this step have finished. Do not wait for new pods.",
				kind.name, examples(names)))
		}
	}
}
