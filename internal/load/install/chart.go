package install

import (
	"cmp"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/injection"
)

const (
	systemNamespace = "istio-system"
	defaultRevision = "default"
	revisionLabel   = "istio.io/rev"
	injectLabel     = injection.PodKey
)

// chart is a release of one of Istio's Helm charts. Every installer reduces to these.
type chart struct {
	release, namespace string
	version            string // empty if unknown
	values             tree   // the user's values
}

// manifest returns a resource in the release namespace.
func (c *chart) manifest(apiVersion, kind, name string, labels, body tree) tree {
	metadata := tree{"name": name, "namespace": c.namespace, "labels": labels}
	return merge(tree{"apiVersion": apiVersion, "kind": kind, "metadata": metadata}, body)
}

const versionLabel = "app.kubernetes.io/version"

// commonLabels are on every resource. Istio derives the canonical service name and revision from them.
func (c *chart) commonLabels(name string) tree {
	labels := tree{
		"app.kubernetes.io/name": name, "app.kubernetes.io/instance": c.release,
		"app.kubernetes.io/part-of": "istio", "app.kubernetes.io/managed-by": "Helm",
	}
	if c.version != "" {
		labels[versionLabel] = strings.ReplaceAll(c.version, "+", "_")
	}
	return labels
}

// image returns a component's image reference. It has no tag if the version is unknown.
func (c *chart) image(name, tag string, values tree) string {
	if strings.Contains(name, "/") {
		return name
	}
	image := cmp.Or(text(values, "hub"), text(values, "global.hub"), "docker.io/istio") + "/" + name
	if tag = cmp.Or(tag, text(values, "global.tag"), c.version); tag != "" {
		image += ":" + tag
	}
	return image
}

func (c *chart) autoscaler(name string, spec tree) tree {
	spec["scaleTargetRef"] = tree{"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
	return c.manifest("autoscaling/v2", "HorizontalPodAutoscaler", name, nil, tree{"spec": spec})
}

// scale applies the autoscale* and replicaCount values to a Deployment, and returns it with its autoscaler, if any.
func (c *chart) scale(deployment, values tree) []tree {
	if !truthy(values, "autoscaleEnabled") && truthy(values, "replicaCount") {
		set(deployment, "spec.replicas", values["replicaCount"])
	}
	if !truthy(values, "autoscaleEnabled") || !truthy(values, "autoscaleMin") || !truthy(values, "autoscaleMax") {
		return []tree{deployment}
	}
	var metrics []any
	for _, resource := range []string{"cpu", "memory"} {
		if path := resource + ".targetAverageUtilization"; truthy(values, path) {
			target := tree{"type": "Utilization", "averageUtilization": get(values, path)}
			metrics = append(metrics, tree{"type": "Resource", "resource": tree{"name": resource, "target": target}})
		}
	}
	return []tree{deployment, c.autoscaler(text(deployment, "metadata.name"), tree{
		"minReplicas": values["autoscaleMin"], "maxReplicas": values["autoscaleMax"], "metrics": metrics, "behavior": values["autoscaleBehavior"],
	})}
}

func workloadSpec(selector, labels, annotations, pod tree) tree {
	return tree{"spec": tree{
		"selector": tree{"matchLabels": selector},
		"template": tree{"metadata": tree{"labels": labels, "annotations": quoted(annotations)}, "spec": pod},
	}}
}

// revisioned appends the revision to a resource name.
func revisioned(name string, values tree) string {
	if revision := text(values, "revision"); revision != "" {
		return name + "-" + revision
	}
	return name
}

func revisionOf(values tree) string { return cmp.Or(text(values, "revision"), defaultRevision) }
