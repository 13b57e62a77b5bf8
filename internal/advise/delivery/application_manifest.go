package delivery

import (
	"cmp"
	"maps"
	"reflect"
	"strconv"

	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// applicationSpec has the variable parts of the Application for an environment's Sidecars.
type applicationSpec struct {
	id source.ID
	// model is one of the workloads' Applications.
	model *deployer
	// source has the repository and the revision of the root, and the new path.
	source    applicationSource
	namespace string // of one Sidecar, because an AppProject must allow the destination
	wave      int
}

// unknownRepository appears only in a printed Application.
const unknownRepository = "URL_OF_THIS_REPOSITORY"

const applicationComment = "# Deploys the Sidecars that kubectl mesh-audit suggest writes.\n" +
	"# Keep the retries limited, because a newer commit waits for them.\n"

func (s *applicationSpec) manifest() string {
	// These retries last 270 seconds, in which a new cluster gets Istio's CRDs and the namespaces.
	policy := map[string]any{
		"retry": map[string]any{"limit": 10, "backoff": map[string]any{"duration": "10s", "factor": 2, "maxDuration": "30s"}},
	}
	if automated := s.model.automatedPolicy(); automated != nil {
		if automated["prune"] == true {
			automated["allowEmpty"] = true // otherwise, Argo CD does not prune the last resources
		}
		policy["automated"] = automated
	}
	cluster := s.model.spec().Destination
	text, _ := kyaml.Marshal(map[string]any{ // every value has an encoding
		"apiVersion": "argoproj.io/v1alpha1",
		"kind":       s.id.Kind,
		"metadata": withoutEmpty(map[string]any{
			"name":        s.id.Name,
			"namespace":   s.id.Namespace,
			"annotations": map[string]string{syncWaveAnnotation: strconv.Itoa(s.wave)},
			"finalizers":  []string{"resources-finalizer.argocd.argoproj.io"},
		}),
		"spec": map[string]any{
			"project": s.model.projectName(),
			"source": withoutEmpty(map[string]any{
				"repoURL": cmp.Or(s.source.RepoURL, unknownRepository), "targetRevision": s.source.TargetRevision, "path": s.source.Path,
			}),
			"destination": withoutEmpty(map[string]any{"name": cluster.Name, "server": cluster.Server, "namespace": s.namespace}),
			"syncPolicy":  policy,
		},
	})
	return applicationComment + string(text)
}

func withoutEmpty(fields map[string]any) map[string]any {
	maps.DeleteFunc(fields, func(_ string, value any) bool { return value == "" || value == nil })
	return fields
}

// automatedPolicy returns the options of an Application's automated sync that are on, or nil for a manual sync.
func (d *deployer) automatedPolicy() map[string]any {
	automated := d.spec().SyncPolicy.Automated
	if automated == nil || automated.Enabled != nil && !*automated.Enabled {
		return nil
	}
	options := map[string]any{}
	if automated.Prune {
		options["prune"] = true
	}
	if automated.SelfHeal {
		options["selfHeal"] = true
	}
	return options
}

// differingSetting names a setting that one Application cannot copy from two others, or returns "".
func differingSetting(a, b *deployer) string {
	switch {
	case a.projectName() != b.projectName():
		return "projects"
	case a.Destination != b.Destination:
		return "clusters"
	case !reflect.DeepEqual(a.automatedPolicy(), b.automatedPolicy()):
		return "automated sync policies"
	}
	return ""
}
