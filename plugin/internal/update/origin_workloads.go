package update

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// observedWorkloads are the workloads that the cluster and the traffic data show.
type observedWorkloads struct {
	names sets.Set[string]
	// isComplete reports that no other workload runs. Traffic data omits the workloads without a proxy, and can omit idle ones.
	isComplete bool
}

// workloads omits the traffic data if the cluster shows all workloads, because that data also has deleted ones.
func (o *Origin) workloads() observedWorkloads {
	observed := observedWorkloads{names: sets.New(o.Observed...)}
	if !o.hasCluster() {
		return observed
	}
	observed.isComplete = o.Mesh.Whole() && len(o.Mesh.Workloads) > 0
	if observed.isComplete {
		observed.names.Clear()
	}
	for i := range o.Mesh.Workloads {
		observed.names.Insert(o.Mesh.Workloads[i].Namespace + "/" + o.Mesh.Workloads[i].Name)
	}
	for i := range o.Mesh.Pods {
		_, name := mesh.OwnerOf(&o.Mesh.Pods[i])
		observed.names.Insert(o.Mesh.Pods[i].Namespace + "/" + name)
	}
	return observed
}

// split divides the workloads that tell one environment apart from another by whether they were observed.
func (o observedWorkloads) split(own, other *delivery.Workloads) (present, absent []string) {
	for _, name := range own.NotIn(other) {
		if o.names.Has(name) {
			present = append(present, name)
		} else if own.IsCertain(name) {
			absent = append(absent, name)
		}
	}
	return present, absent
}

// workloadFit compares another environment with the selected one.
type workloadFit struct {
	lead int // of the other environment, in workloads; negative if it fits worse
	// present are the observed workloads that only the other environment has. absent are those of the selected one that do not run.
	present, absent []string
}

func (o observedWorkloads) compare(selected, other *delivery.Workloads) workloadFit {
	ownPresent, ownAbsent := o.split(selected, other)
	otherPresent, otherAbsent := o.split(other, selected)
	fit := workloadFit{lead: len(otherPresent) - len(ownPresent), present: otherPresent}
	if o.isComplete {
		fit.lead += len(ownAbsent) - len(otherAbsent)
		fit.absent = ownAbsent
	}
	mightRunBoth := len(ownPresent) > len(ownAbsent)
	if mightRunBoth {
		fit.lead = min(fit.lead, 0)
	}
	return fit
}

func (f workloadFit) reason(selected, other string) string {
	if len(f.present) > 0 {
		return fmt.Sprintf("it has %s, which %s does not define", textui.Examples(f.present, shownExamples), selected)
	}
	return fmt.Sprintf("the cluster lacks %s, which %s does not define either", textui.Examples(f.absent, shownExamples), other)
}

// checkWorkloads is the last step of CheckOrigin. Names are weak evidence, so --environment alone overrules them.
func (e *Environment) checkWorkloads(origin Origin) (note string, err error) {
	observed := origin.workloads()
	if e.repository == nil || len(observed.names) == 0 {
		return "", nil
	}
	byEnvironment := e.repository.Workloads()
	selected := byEnvironment[e.Name]
	if selected == nil {
		return "", nil
	}
	delete(byEnvironment, e.Name)
	// Recent traffic can come from another cluster than the mesh. It then counts only against the selected environment.
	withRecent := observedWorkloads{observed.names.Clone().Insert(origin.Recent...), observed.isComplete}
	var best workloadFit
	var better string
	var equal []string
	for _, other := range slices.Sorted(maps.Keys(byEnvironment)) {
		fit := observed.compare(selected, byEnvironment[other])
		if recent := withRecent.compare(selected, byEnvironment[other]); recent.lead > fit.lead {
			fit = recent
		}
		isEmpty := byEnvironment[other].IsEmpty()
		if fit.lead > best.lead && !isEmpty {
			best = fit
			better = other
		} else if fit.lead == 0 && !isEmpty {
			equal = append(equal, other)
		}
	}
	isConfirmed := origin.Environment == e.Name
	problem := fmt.Sprintf("The data appears to be from environment %s, not %s, because %s.", better, e.Name, best.reason(e.Name, better))
	switch {
	case better != "" && isConfirmed:
		return "warning: " + problem, nil
	case better != "":
		remedy := fmt.Sprintf("Specify --environment %s. If the data is from %s, confirm that with --environment %s.",
			shell.Quote(better), e.Name, shell.Quote(e.Name))
		return "", &Incomplete{Reason: problem + " " + remedy}
	case len(equal) > 0 && !isConfirmed && origin.IsTrafficOfContext:
		reason := fmt.Sprintf("The data of context %s fits environment %s and %s equally. Specify its environment, as in --environment %s.",
			origin.Context, e.Name, textui.Examples(equal, shownExamples), shell.Quote(e.Name))
		return "", &Incomplete{Reason: reason}
	case len(equal) > 0 && !isConfirmed:
		return fmt.Sprintf("note: the data is assumed to be from environment %s, but it fits %s equally. To choose, specify --environment.",
			e.Name, textui.Examples(equal, shownExamples)), nil
	}
	return "", nil
}
