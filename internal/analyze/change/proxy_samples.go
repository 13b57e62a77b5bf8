package change

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

const (
	// fewGroups is the number of changed groups up to which all are predicted.
	fewGroups = 32
	// maxOwnSamples limits the groups of one audience that represent only themselves.
	maxOwnSamples = 32
)

// proxySample is a part of an audience whose changes are assumed to have the same causes.
type proxySample struct {
	predicted *result.DiffGroup
	groups    []string
}

// samplesByAudience divides each audience into samples. Different edits can make the same change to different proxies,
// as two Sidecars do, so the workloads of an edited namespace do not represent others.
func samplesByAudience(d *result.Diff) map[string][]*proxySample {
	isEdited := map[string]bool{}
	for i := range d.Inputs {
		ref := d.Inputs[i].Ref()
		isEdited[ref.Namespace] = true
		if ref.Kind == "Namespace" {
			isEdited[ref.Name] = true
		}
	}
	groups := groupsByID(d)
	type similarity struct{ kind, cluster, namespace, group string }
	samples := map[string][]*proxySample{}
	for _, audience := range d.Audiences {
		similar := map[similarity]*proxySample{}
		for _, id := range audience.Groups {
			g := groups[id]
			key := similarity{kind: g.Kind, cluster: g.Cluster}
			if isEdited[g.Namespace] || len(d.Groups) <= fewGroups {
				key.namespace = g.Namespace
				if len(similar) < maxOwnSamples {
					key.group = id
				}
			}
			if similar[key] == nil {
				similar[key] = &proxySample{predicted: g}
				samples[audience.ID] = append(samples[audience.ID], similar[key])
			}
			similar[key].groups = append(similar[key].groups, id)
		}
	}
	return samples
}

func groupsByID(d *result.Diff) map[string]*result.DiffGroup {
	groups := make(map[string]*result.DiffGroup, len(d.Groups))
	for i := range d.Groups {
		groups[d.Groups[i].ID] = &d.Groups[i]
	}
	return groups
}

// podNames returns the names of one pod of a group after and before the change. An edit of the workload can rename the pod.
func podNames(g *result.DiffGroup) []string {
	return []string{result.InCluster(g.Proxies[0], g.Cluster), result.InCluster(g.Was, g.Cluster)}
}

// selectionOfGroups selects one proxy of each group.
func selectionOfGroups(groups map[*result.DiffGroup]bool) audit.Selection {
	pods := map[string]bool{}
	for g := range groups {
		for _, name := range podNames(g) {
			pods[g.Namespace+"/"+name] = true
		}
	}
	return audit.Selection{Pods: pods}
}

// configsOf omits the groups whose proxy does not exist in a prediction.
func configsOf(excerpt audit.Excerpt, groups map[*result.DiffGroup]bool) map[*result.DiffGroup]proxyConfig {
	configs := map[*result.DiffGroup]proxyConfig{}
	for g := range groups {
		for _, name := range podNames(g) {
			if resources := excerpt.Find(g.Namespace, name); resources != nil {
				configs[g] = proxyConfig{resources}
				break
			}
		}
	}
	return configs
}
