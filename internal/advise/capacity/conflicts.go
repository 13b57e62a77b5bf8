package capacity

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// conflictRule finds settings of an istiod that work against each other. values are
// those of Istio's chart that end it, or fields of the object of KEDA that is found.
type conflictRule struct {
	id, name string
	find     func(*istiod) (of *snapshot.Meta, p problem, values string)
}

// problem describes a conflict. The zero value means that there is none.
type problem struct{ headline, cause string }

// conflictRules are sorted by id; ids are permanent.
var conflictRules = []conflictRule{
	{"MA5001", "autoscaler-by-cpu-alone", byCPUAlone},
	{"MA5002", "autoscaler-leaves-one-pod", leavesOnePod},
	{"MA5003", "autoscaler-by-connections-alone", byConnectionsAlone},
	{"MA5004", "autoscaler-without-scale-down-behaviour", withoutBehaviour},
	{"MA5005", "cpu-limit-in-fractions", fractionOfCPU},
	{"MA5006", "memory-limit-below-need", memoryBelowNeed},
	{"MA5007", "endless-connections-with-autoscaler", endlessConnections},
	{"MA5008", "disruption-budget-lets-none-go", noneMayGo},
	{"MA5009", "two-autoscalers", twoScalers},
	{"MA5010", "autoscaler-stops-before-event", stopsBeforeEvent},
	{"MA5011", "autoscaler-by-memory-never-rests", neverRests},
	{"MA5012", "more-processors-than-cpu-limit", moreProcessors},
	{"MA5013", "autoscaler-by-missing-request", withoutRequest},
	{"MA5014", "autoscaler-or-budget-for-nothing", forNothing},
}

// conflicts judges the settings. Without a Deployment there is nothing to judge.
func (e *istiod) conflicts() {
	e.Conflicts = []result.Conflict{}
	if e.found == nil {
		return
	}
	for _, r := range conflictRules {
		if of, p, values := r.find(e); p.headline != "" {
			e.Conflicts = append(e.Conflicts, result.Conflict{
				Rule: r.id, Name: r.name, Object: of.Ref(), Message: p.headline, Cause: p.cause, Values: values,
			})
		}
	}
}

// indented moves lines of YAML to the right.
func indented(text string, levels int) string {
	space := strings.Repeat("  ", levels)
	return space + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n"+space) + "\n"
}

func fractionOfCPU(e *istiod) (*snapshot.Meta, problem, string) {
	limit := e.pod.limits.Cpu().MilliValue()
	if limit%1000 == 0 {
		return nil, problem{}, ""
	}
	n := e.Settings.Processors.Value
	return &e.found.Meta, problem{
			fmt.Sprintf("istiod is throttled during pushes because its CPU limit of %s is not a whole number", e.pod.limits.Cpu()),
			fmt.Sprintf("With GOMAXPROCS=%d, a busy istiod uses up its CPU quota in the first %d ms of each 100 ms period, "+
				"and is throttled for the rest.",
				n, min(limit/10/n, 100)),
		},
		fmt.Sprintf("resources:\n  limits:\n    cpu: %d\n", (limit+999)/1000)
}

// moreProcessors: Go runs as many threads as it believes to have processors, and these use
// up the quota of each 100 ms in a part of it.
func moreProcessors(e *istiod) (*snapshot.Meta, problem, string) {
	limit, n := e.pod.limits.Cpu().MilliValue(), e.Settings.Processors.Value
	if limit == 0 || e.Settings.Processors.From != result.Given || 1000*n < limit+1000 {
		return nil, problem{}, ""
	}
	return &e.found.Meta, problem{
			fmt.Sprintf("GOMAXPROCS=%d exceeds the CPU limit of %s", n, e.pod.limits.Cpu()),
			fmt.Sprintf("During a push, istiod uses up its CPU quota in the first %d ms of each 100 ms period, "+
				"and is throttled for the rest.", limit/10/n),
		},
		"env:\n  GOMAXPROCS: \"" + fmt.Sprint((limit+999)/1000) + "\"\n"
}

func memoryBelowNeed(e *istiod) (*snapshot.Meta, problem, string) {
	limit, asked := e.pod.limits.Memory().Value(), e.pod.asked.Memory()
	var p problem
	switch {
	case limit == 0:
	case e.pod.limitTypo != "":
		p = problem{fmt.Sprintf("memory limit %s is less than 1 MiB", e.pod.limitTypo),
			"Use the suffix Mi for mebibytes. The suffix m means thousandths."}
	case asked.Value() > limit:
		p.headline = fmt.Sprintf("memory limit %s is below the request of %s", e.pod.limits.Memory(), asked)
		p.cause = "The API server rejects this Deployment. The Helm chart sets a memory request by default."
	case limit < roundUp(e.highestPeak()/e.fittingShare()):
		p = problem{fmt.Sprintf("memory limit of %d MiB is too low", limit/mebi),
			fmt.Sprintf("Each istiod pod needs %d MiB of memory to handle every analyzed scenario.", e.Enough.Limit/mebi)}
	}
	return &e.found.Meta, p, fmt.Sprintf("resources:\n  limits:\n    memory: %dMi\n  requests:\n    memory: %dMi\n",
		max(limit, e.Enough.Limit)/mebi, e.Enough.Request/mebi)
}

func noneMayGo(e *istiod) (*snapshot.Meta, problem, string) {
	if len(e.budgets) > 1 { // k8s.io/kubernetes pkg/registry/core/pod/storage/eviction.go
		own := slices.IndexFunc(e.budgets, func(b *snapshot.Budget) bool { return b.Name != e.found.Name })
		return &e.budgets[max(own, 0)].Meta, problem{
				fmt.Sprintf("%d PodDisruptionBudgets select istiod, which blocks node drains", len(e.budgets)),
				"Kubernetes cannot evict a pod that matches more than one PodDisruptionBudget. Remove this budget, " +
					"or disable the default budget in istiod's Helm chart.",
			},
			"global:\n  defaultPodDisruptionBudget:\n    enabled: false\n"
	}
	n := int(e.Settings.Replicas.Value)
	if e.scaler != nil { // two autoscalers may have kept it from its least
		n = max(n, e.scaler.Least)
	}
	for _, b := range e.budgets {
		if !letsNoneGo(b, n) {
			continue
		}
		values, then := "", max(n, 2)
		if n < 2 {
			values = e.morePods()
		}
		if e.resumes != nil {
			then = max(then, e.resumes.Least)
		}
		if letsNoneGo(b, then) {
			if values != "" && e.scaler != nil && e.scaler.Kind == "ScaledObject" {
				values += "---\n" // the others are the chart's
			}
			if values += "pdb:\n  minAvailable: 1\n"; b.MinAvailable == "" { // the chart then leaves out minAvailable
				values = strings.Replace(values, "minAvailable", "maxUnavailable", 1)
			}
		}
		return &b.Meta, problem{"PodDisruptionBudget blocks node drains",
			fmt.Sprintf("While istiod has %s, the PodDisruptionBudget allows no evictions.", counted(n, "pod"))}, values
	}
	return nil, problem{}, ""
}

// letsNoneGo reports whether a budget keeps each of so many pods.
func letsNoneGo(b *snapshot.Budget, pods int) bool {
	if b.MinAvailable != "" {
		return part(b.MinAvailable, pods, true) >= pods
	}
	return b.MaxUnavailable != "" && part(b.MaxUnavailable, pods, true) == 0
}

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
