package capacity

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// assumed is what the verdicts rest on without having been read.
func (e *istiod) assumed(snap *snapshot.Snapshot, a *result.Audit) []string {
	out := []string{}
	unread := unreadOf(a)
	if i := e.refusal(unread); i >= 0 {
		unread = slices.Delete(unread, i, i+1)
	}
	if e.found == nil {
		why := "the input has no istiod Deployment"
		if i := slices.IndexFunc(unread, maybeIstiod); i >= 0 {
			why = "the istiod Deployment could not be read: " + unread[i].text
			unread = slices.Delete(unread, i, i+1)
		}
		out = append(out, "the Helm chart's default settings ("+why+")")
	}
	if m := e.Settings.Memory; m.From == result.Presumed {
		out = append(out, fmt.Sprintf("%d MiB of memory per istiod pod (%s)", m.Value/mebi, m.Text))
	}
	for _, f := range []result.Figure{e.Settings.Replicas, e.Settings.ConnectionAge, e.Settings.GC} {
		if f.From == result.Presumed && e.found != nil {
			out = append(out, f.Text)
		}
	}
	if e.resizer != nil {
		out = append(out, "VerticalPodAutoscaler "+e.resizer.Name+" does not change istiod's resource requests or limits")
	}
	for i := range snap.Istiods {
		if other := &snap.Istiods[i]; e.found != nil && other.Key() != e.found.Key() && mesh.RevisionOf(other) == e.Revision {
			out = append(out, fmt.Sprintf(
				"all proxies connect to the analyzed istiod Deployment. Another Deployment, %s/%s, has the same revision but was not analyzed",
				other.Namespace, other.Name))
		}
	}
	if snap.Partial != "" {
		out = append(out, "only namespace "+snap.Partial+" has proxies (other namespaces were not read)")
	}
	if len(unread) > 0 {
		more := ""
		if len(unread) > 1 {
			more = fmt.Sprintf("; and %d more", len(unread)-1)
		}
		out = append(out, "resources that could not be read add no load to istiod ("+unread[0].text+more+")")
	}
	return out
}

// manyProcessors tells what the fullest pod needs if its node, which is not known, has processors
// enough for as many pushes at once as istiod ever makes; empty: the verdict is the same.
func (e *istiod) manyProcessors() string {
	if e.Settings.Processors.From != result.Presumed {
		return ""
	}
	const processors = 17 // byProcessors grows no more
	pod, then := *e.pod, *e
	pod.env = maps.Clone(pod.env)
	pod.env["GOMAXPROCS"] = strconv.Itoa(processors)
	s := pod.settings()
	then.pod, then.Settings.Processors, then.Settings.PushThrottle = &pod, s.Processors, s.PushThrottle
	then.cases()
	now, worst := &e.Cases[e.hardest()], &then.Cases[then.hardest()]
	if !worst.Verdict.Worse(now.Verdict) {
		return ""
	}
	return fmt.Sprintf("istiod has %s (%s). With %d or more CPUs, istiod would run %d concurrent pushes and need up to %d MiB of memory, "+
		"which changes the result to \"%s\"",
		counted(int(e.Settings.Processors.Value), "CPU"), e.Settings.Processors.Text, processors, s.PushThrottle.Value, worst.Peak/mebi,
		worst.Verdict)
}

// unread is something that is not in the answer.
type unread struct {
	object result.Ref
	text   string
}

// refusal is what of its Deployment could not be read, for which the API server refuses it; -1: nothing.
func (e *istiod) refusal(list []unread) int {
	return slices.IndexFunc(list, func(u unread) bool {
		return e.found != nil && u.object.Kind == "Deployment" && u.object.Namespace == e.found.Namespace && u.object.Name == e.found.Name
	})
}

// maybeIstiod reports what may have been istiod's Deployment: one of its names, or one
// of which the name is not known.
func maybeIstiod(u unread) bool {
	return (u.object.Kind == "Deployment" || u.object.Kind == "") && (u.object.Name == "" || strings.HasPrefix(u.object.Name, "istiod"))
}

func unreadOf(a *result.Audit) []unread {
	var out []unread
	for _, g := range a.Gaps {
		if g.Kind == result.Unread {
			out = append(out, unread{g.Object, g.Text})
		}
	}
	for i := range a.Diagnostics {
		if d := &a.Diagnostics[i]; !d.Kept {
			out = append(out, unread{d.Object, d.Source.String() + ": " + d.Text})
		}
	}
	return out
}
