package overlay

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// appConfigs returns the application ConfigMaps and custom resources of the base, with those of the files on top.
func (l *laying) appConfigs(rows *snapshot.Snapshot) []snapshot.AppConfig {
	b := snapshot.NewBuilder()
	for _, config := range slices.Concat(l.base.AppConfigs, rows.AppConfigs, l.files.AppConfigs) {
		if !l.goneNamespaces[config.Object.Namespace] {
			b.AddAppConfig(config)
		}
	}
	return b.Build().AppConfigs
}
