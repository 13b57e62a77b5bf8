package load

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/knownnames"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var appConfigMaps = liveKind{groupKind{Kind: "ConfigMap"}, "configmaps", v1, "the hosts that ConfigMaps name"}

// configMapPageSize bounds memory. A ConfigMap can have 1 MiB, and dashboards often come close.
const configMapPageSize = 25

// addAppConfigMaps adds the addresses in the ConfigMaps that pods refer to. The permission is optional, so a denial leaves no gap.
// A ConfigMap that does not exist gets an empty entry, which tells it from one that was not read.
func (l *live) addAppConfigMaps(ctx context.Context, snap *snapshot.Snapshot) {
	configs := map[snapshot.Key]snapshot.AppConfig{}
	for key := range livecluster.UnreadConfigMaps(snap) {
		configs[key] = snapshot.AppConfig{Object: result.Ref{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}}
	}
	if len(configs) == 0 {
		return
	}
	known := knownnames.Of(snap)
	visit := func(obj runtime.Object) error {
		configMap := obj.(*corev1.ConfigMap) // page has checked the kind of the list
		key := snapshot.Key{Kind: "ConfigMap", Namespace: configMap.Namespace, Name: configMap.Name}
		if _, isUsed := configs[key]; !isUsed {
			return nil
		}
		for _, config := range scanConfigMap(configMap, known) {
			configs[key] = config
		}
		return nil
	}
	gvr := corev1.SchemeGroupVersion.WithResource(appConfigMaps.resource)
	list := func() error {
		return l.eachObject(ctx, appConfigMaps, gvr, l.options.OnlyNamespace, snapshot.NewBuilder(), visit)
	}
	err := list()
	if apierrors.IsResourceExpired(err) || apierrors.IsGone(err) {
		err = list()
	}
	switch {
	case err == nil:
		byKey := func(a, b snapshot.AppConfig) int { return a.Key().Compare(b.Key()) }
		snap.AppConfigs = slices.SortedFunc(maps.Values(configs), byKey)
	case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
	default:
		snap.Gaps = append(snap.Gaps, liveGap(result.Unread, result.Ref{Kind: appConfigMaps.Kind},
			"cannot list configmaps: %s; the analysis has no data on %s", l.reason(ctx, appConfigMaps.resource, err), appConfigMaps.facts))
	}
}

// scanConfigMap returns no entry for a mesh configuration. It drops the words that cannot name a service, which are most of a value.
func scanConfigMap(configMap *corev1.ConfigMap, known *knownnames.Set) []snapshot.AppConfig {
	b := snapshot.NewBuilder()
	b.AddConfigMap(configMap, result.Source{}, nil)
	configs := b.Build().AppConfigs
	isOtherWord := func(a snapshot.Address) bool {
		return a.Weak && !a.HostSetting && known.Match(a, configMap.Namespace) == "" && !known.InNamespace(a.Host)
	}
	for i := range configs {
		// Appending to nil frees the longer list.
		configs[i].Addresses = append([]snapshot.Address(nil), slices.DeleteFunc(configs[i].Addresses, isOtherWord)...)
	}
	return configs
}
