package update

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Origin is where the data for an update comes from.
type Origin struct {
	// Context is the kubeconfig context of the mesh or of Prometheus. It can be empty.
	Context        string
	HasContextFlag bool
	// IsTrafficOfContext reports that Prometheus was reached through that context, instead of a URL or file that the user named.
	IsTrafficOfContext bool
	// Environment is the value of --environment. It can be empty.
	Environment string
	// Mesh is the input without any overlay. It can be nil.
	Mesh *snapshot.Snapshot
	// Observed are the workloads in the new traffic data, as "namespace/name".
	Observed []string
	// Recent are those of them that were still observed at the end of the data.
	Recent []string
}

func (o *Origin) hasCluster() bool { return o.Mesh != nil && o.Mesh.Running() }

// CheckOrigin returns an *Incomplete if the evidence fits another environment better than this one, unless the flags confirm it.
// The evidence is the controllers that the cluster's resources name, the name of the context, or the names of the workloads,
// whichever decides first. The note is a line to print, or "".
func (e *Environment) CheckOrigin(origin Origin) (note string, err error) {
	if e.Name == "" {
		return "", nil
	}
	var fitting map[string]string
	if e.repository != nil && origin.hasCluster() {
		fitting = fitByControllers(e.Name, e.repository.Controllers(), controllersIn(origin.Mesh))
	}
	if len(fitting) == 0 {
		fitting = fitByContext(e.all.Environments(), origin.Context)
	}
	isFitting := fitting[e.Name] != ""
	switch {
	case isFitting && len(fitting) == 1:
		return "", nil
	case len(fitting) == 0 && negates(origin.Context, e.Name):
		problem := fmt.Sprintf("Context %s does not appear to be environment %s, because of its name.", origin.Context, e.Name)
		remedy := fmt.Sprintf("Specify another --environment, or select the cluster of %s with --environment %[1]s --context NAME.", e.Name)
		return e.refuseUnlessConfirmed(origin, problem, remedy)
	case isFitting, len(fitting) == 0:
		return e.checkWorkloads(origin)
	}
	other := slices.Min(slices.Collect(maps.Keys(fitting)))
	cluster := "The input's cluster"
	remedy := fmt.Sprintf("Specify --environment %s, or read the cluster of %s.", other, e.Name)
	if origin.Context != "" {
		cluster = "Context " + origin.Context
		remedy = fmt.Sprintf("Specify --environment %s, or select the cluster of %s with --environment %[2]s --context NAME.", other, e.Name)
	}
	problem := fmt.Sprintf("%s appears to be environment %s, not %s, because %s.", cluster, other, e.Name, fitting[other])
	return e.refuseUnlessConfirmed(origin, problem, remedy)
}

func (e *Environment) refuseUnlessConfirmed(origin Origin, problem, remedy string) (note string, err error) {
	if origin.Environment == e.Name && origin.HasContextFlag {
		return "warning: " + problem, nil
	}
	return "", &Incomplete{Reason: problem + " " + remedy}
}

func controllersIn(mesh *snapshot.Snapshot) []result.Ref {
	found := map[result.Ref]bool{}
	for _, table := range mesh.Tables() {
		for object := range table.All() {
			if manager := object.ManagedBy; manager != nil {
				found[*manager] = true
			}
		}
	}
	return slices.Collect(maps.Keys(found))
}

// fitByControllers returns the environments that a cluster fits, with the reason. Only a controller that tells an environment
// apart from the selected one counts. The selected environment fits if no other one has a better claim.
func fitByControllers(selected string, byEnvironment map[string][]result.Ref, inCluster []result.Ref) map[string]string {
	distinguishing := func(environment, other string) string {
		for _, controller := range byEnvironment[environment] {
			if hasController(inCluster, controller) && !hasController(byEnvironment[other], controller) {
				return reconciler.Describe(&controller) + " deploys its resources"
			}
		}
		return ""
	}
	if len(byEnvironment[selected]) == 0 {
		return nil
	}
	fitting := map[string]string{}
	ownReason := ""
	isAmbiguous := false
	for other := range byEnvironment {
		own := distinguishing(selected, other)
		theirs := distinguishing(other, selected)
		switch {
		case other == selected:
		case own != "":
			ownReason = own
		case theirs != "":
			fitting[other] = theirs
		default:
			isAmbiguous = true
		}
	}
	if len(fitting) == 0 && ownReason != "" && !isAmbiguous {
		fitting[selected] = ownReason
	}
	return fitting
}

// hasController ignores a missing namespace, because Argo CD's labels usually omit that of the Application.
func hasController(list []result.Ref, wanted result.Ref) bool {
	return slices.ContainsFunc(list, func(ref result.Ref) bool {
		isInNamespace := ref.Namespace == wanted.Namespace || ref.Namespace == "" || wanted.Namespace == ""
		return ref.Kind == wanted.Kind && ref.Name == wanted.Name && isInNamespace
	})
}

// fitByContext returns the environments whose words are all in the name of a context.
func fitByContext(environments []string, contextName string) map[string]string {
	inContext := wordsOf(contextName)
	isAbsent := func(word string) bool { return !slices.Contains(inContext, word) }
	fitting := map[string]string{}
	for _, name := range environments {
		isGeneric := name == "default" // k3s and OpenShift have this word in their contexts
		if words := wordsOf(name); len(words) > 0 && !isGeneric && !slices.ContainsFunc(words, isAbsent) {
			fitting[name] = "of its name"
		}
	}
	return fitting
}

var (
	wordPattern    = regexp.MustCompile(`\pL+|\d+`)
	joinedNegation = regexp.MustCompile(`(non|pre)(pro?d)`)
	synonyms       = map[string]string{"production": "prod", "prd": "prod", "stage": "staging", "stg": "staging", "development": "dev"}
)

// negations are the prefixes with which a name such as "non-prod" means another environment.
var negations = []string{"non", "not", "pre"}

// wordsOf normalizes the words of a name. A word keeps the negation before it, so "pre-production" has "pre" and "pre-prod".
func wordsOf(name string) (words []string) {
	prefix := ""
	for _, word := range wordPattern.FindAllString(joinedNegation.ReplaceAllString(strings.ToLower(name), "$1-$2"), -1) {
		words = append(words, prefix+cmp.Or(synonyms[word], word))
		prefix = ""
		if slices.Contains(negations, word) {
			prefix = word + "-"
		}
	}
	return words
}

// negates reports whether the name of a context excludes an environment, as "acme-non-prod" excludes "prod-east".
func negates(contextName, environment string) bool {
	own := wordsOf(environment)
	return slices.ContainsFunc(wordsOf(contextName), func(word string) bool {
		negation, negated, _ := strings.Cut(word, "-")
		return slices.Contains(own, negated) && !slices.Contains(own, negation)
	})
}
