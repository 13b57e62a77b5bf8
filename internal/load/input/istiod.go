package input

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Istiod replaces what the input says of istiod; an empty field replaces nothing.
type Istiod struct {
	Version      string   // "1.30.3"
	Revision     string   // only the proxies of this one count
	MeshConfig   string   // file with the mesh config
	MeshSettings []string // PATH=VALUE
	Env          []string
	KeySetBytes  int // length to assume of each key set that istiod fetches
	// DefaultVersion replaces snapshot.DefaultVersion, for manifests that are compared with an earlier snapshot.
	DefaultVersion string
}

// Overrides reads the mesh config.
func (i *Istiod) Overrides() (snapshot.Overrides, error) {
	o := snapshot.Overrides{IstioVersion: i.Version, Revision: i.Revision, KeySetBytes: i.KeySetBytes, MeshSettings: i.MeshSettings}
	o.DefaultVersion = i.DefaultVersion
	for _, kv := range i.Env {
		name, value, _ := strings.Cut(kv, "=")
		if o.Env == nil {
			o.Env = map[string]string{}
		}
		o.Env[name] = value
	}
	if i.MeshConfig != "" {
		text, err := userfile.Read(i.MeshConfig, userfile.Config)
		if err != nil {
			return o, fmt.Errorf("mesh config: %w", err)
		}
		o.MeshConfigFrom.File = i.MeshConfig
		if o.MeshConfigYAML, o.MeshConfigFrom.Line, err = load.MeshConfig(text); err != nil {
			return o, fmt.Errorf("%s: %w", i.MeshConfig, err)
		}
		o.MeshConfigYAML = snapshot.NewMasker().Variable("", o.MeshConfigYAML)
	}
	return o, nil
}
