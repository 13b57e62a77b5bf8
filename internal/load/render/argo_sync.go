package render

import (
	"cmp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/appset"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// registeredClusters returns the clusters whose Argo CD Secrets are in an index.
func registeredClusters(known *index) (clusters []appset.Cluster) {
	for _, secret := range known.all("Secret") {
		var resource struct{ Metadata objectMetadata }
		if annotation(&secret.Document, "argocd.argoproj.io/secret-type") != "cluster" || secret.Decode(&resource) != nil {
			continue
		}
		data, metadata := dataOf(&secret.Document), resource.Metadata
		cluster := appset.Cluster{Name: data["name"], Server: data["server"], Project: data["project"]}
		if !isEncrypted(cluster.Name + cluster.Server) {
			cluster.Labels, cluster.Annotations = metadata.Labels, metadata.Annotations
			clusters = append(clusters, cluster)
		}
	}
	return clusters
}

// unifyDestinations replaces the URL of a registered cluster with its name, because both select the same cluster.
func (r *run) unifyDestinations(steps []*step) {
	if !slices.ContainsFunc(steps, func(s *step) bool { return s.destination != "" }) {
		return
	}
	names := map[string]string{}
	for _, cluster := range registeredClusters(&r.candidates) {
		name := cmp.Or(cluster.Name, cluster.Server)
		if cluster.Server != "" && isLocalCluster(cluster.Server) {
			name = ""
		}
		names[cluster.Name], names[strings.TrimSuffix(cluster.Server, "/")] = name, name
	}
	unify := func(destination *string) (isRegistered bool) {
		name, isRegistered := names[strings.TrimSuffix(*destination, "/")]
		if isRegistered && *destination != "" {
			*destination = name
		}
		return isRegistered
	}
	wantedIsRegistered := true
	if r.Destination != "" {
		wantedIsRegistered = unify(&r.Destination) || isLocalCluster(r.Destination)
		r.Destination = cmp.Or(r.Destination, appset.InCluster.Name)
	}
	var ambiguous []string
	for _, s := range steps {
		if !unify(&s.destination) && !wantedIsRegistered && s.destination != "" && s.controller.Kind == "Application" &&
			strings.Contains(s.destination, "://") != strings.Contains(r.Destination, "://") {
			ambiguous = append(ambiguous, s.destination)
		}
	}
	for _, other := range slices.Compact(slices.Sorted(slices.Values(ambiguous))) {
		r.out.Gaps = append(r.out.Gaps, result.Gap{Kind: result.Assumed, Counted: true, Text: withoutCredentials(
			"The Applications for " + other + " were not analyzed, because it is assumed to be a different cluster than " + r.Destination +
				". If it is the same cluster, add its Argo CD cluster Secret to the input.")})
	}
}

const endpointsExcluded = "Argo CD 3 excludes Endpoints and EndpointSlices, unless resource.exclusions in argocd-cm omits them"

func isEndpoints(doc *source.Document) bool {
	return doc.Kind == "Endpoints" || doc.Kind == "EndpointSlice"
}

// excludeEndpoints drops the endpoints that a change adds to an Application. Those of the base revision might be
// from before an upgrade of Argo CD, or be applied in another way.
func (r *run) excludeEndpoints(steps []*step) {
	for _, s := range steps {
		if s.controller.Kind != "Application" || !slices.ContainsFunc(s.docs, func(d source.Document) bool { return isEndpoints(&d) }) {
			continue
		}
		s.excludesEndpoints = excludesEndpoints(s.lookup("ConfigMap", s.controller.Namespace, "argocd-cm"))
		s.docs = slices.DeleteFunc(s.docs, func(doc source.Document) bool {
			if !s.excludesEndpoints || !isEndpoints(&doc) {
				return false
			}
			isNew := r.Base != nil && !r.Base.deployed[doc.ID] && r.Base.Definitions[doc.ID] == nil
			text := "This resource is assumed to exist, although " + endpointsExcluded + "."
			if isNew {
				text = "This resource is assumed not to be created, because " + endpointsExcluded + "."
			}
			s.gaps = append(s.gaps, result.Gap{Kind: result.Assumed, Object: doc.Ref(), Counted: isNew, Text: text})
			return isNew
		})
	}
}

func excludesEndpoints(settings *source.Document) bool {
	var exclusions []struct{ Kinds []string }
	if settings == nil || yaml.Unmarshal([]byte(dataOf(settings)["resource.exclusions"]), &exclusions) != nil {
		return true
	}
	return slices.ContainsFunc(exclusions, func(e struct{ Kinds []string }) bool {
		return slices.Contains(e.Kinds, "Endpoints") || slices.Contains(e.Kinds, "EndpointSlice")
	})
}
