package livecluster

import (
	"iter"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// platformConfigMaps are mounted by the pods of Kubernetes, OpenShift and Istio. No application gets an address from them.
var platformConfigMaps = []string{
	"kube-root-ca.crt", "openshift-service-ca.crt", "istio", "istio-ca-root-cert", "istio-ca-crl", snapshot.CNIConfigMap,
}

// FindConfigMap returns the addresses in a ConfigMap, or nil if it was not read.
func FindConfigMap(s *snapshot.Snapshot, namespace, name string) *snapshot.AppConfig {
	key := snapshot.Key{Kind: "ConfigMap", Namespace: namespace, Name: name}
	i, found := slices.BinarySearchFunc(s.AppConfigs, key, func(c snapshot.AppConfig, k snapshot.Key) int { return c.Key().Compare(k) })
	if !found {
		return nil
	}
	return &s.AppConfigs[i]
}

// UnreadConfigMaps yields the ConfigMaps that pods and pod templates refer to, and that were not read.
// It can repeat a ConfigMap.
func UnreadConfigMaps(s *snapshot.Snapshot) iter.Seq[snapshot.Key] {
	return func(yield func(snapshot.Key) bool) {
		visit := func(owner *snapshot.Meta, m *snapshot.Mentions) bool {
			if m == nil {
				return true
			}
			for _, use := range m.ConfigMaps {
				key := snapshot.Key{Kind: "ConfigMap", Namespace: owner.Namespace, Name: use.Name}
				if isUnread(s, key) && !yield(key) {
					return false
				}
			}
			return true
		}
		for i := range s.Workloads {
			if !visit(&s.Workloads[i].Meta, s.Workloads[i].Mentions) {
				return
			}
		}
		for i := range s.Pods {
			if !visit(&s.Pods[i].Meta, s.Pods[i].Mentions) {
				return
			}
		}
	}
}

// HasUnreadConfigMaps reports whether any cluster of a mesh has UnreadConfigMaps.
func HasUnreadConfigMaps(s *snapshot.Snapshot) bool {
	for _, cluster := range s.Clusters() {
		if !IsSourceOf(cluster) {
			continue
		}
		for range UnreadConfigMaps(cluster) {
			return true
		}
	}
	return false
}

// LacksConfigMapOf reports whether a pod refers to a ConfigMap that was not read.
func LacksConfigMapOf(s *snapshot.Snapshot, namespace string, m *snapshot.Mentions) bool {
	return slices.ContainsFunc(m.ConfigMaps, func(use snapshot.ConfigMapUse) bool {
		return isUnread(s, snapshot.Key{Kind: "ConfigMap", Namespace: namespace, Name: use.Name})
	})
}

func isUnread(s *snapshot.Snapshot, key snapshot.Key) bool {
	return !slices.Contains(platformConfigMaps, key.Name) &&
		FindConfigMap(s, key.Namespace, key.Name) == nil && snapshot.Find(s.ConfigMaps, key) == nil
}
