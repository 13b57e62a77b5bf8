package settings

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/meshsetting"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// SuggestedAcceptedDir is the directory that messages propose for accepted changes.
const SuggestedAcceptedDir = ".mesh-audit/accepted"

// DefaultKeySetBytes is the length of the key set that istiod sends while it cannot fetch one
// (Istio pilot/pkg/model/jwks_resolver.go PublicOnlyJwks).
const DefaultKeySetBytes = 426

// maxKeySetBytes limits --jwks-bytes, because each filter chain that validates a token contains the key set.
const maxKeySetBytes = 1 << 20

// InvalidError reports an invalid flag or setting, as opposed to input that cannot be read.
type InvalidError struct{ error }

// Unwrap returns the cause.
func (e *InvalidError) Unwrap() error { return e.error }

// Invalidf returns an InvalidError.
func Invalidf(format string, args ...any) error { return &InvalidError{fmt.Errorf(format, args...)} }

// IsInvalid reports whether another command line or other settings resolve an error.
func IsInvalid(err error) bool {
	return errors.As(err, new(*InvalidError)) || errors.As(err, new(*input.Misuse))
}

// NoFilesError reports that an environment selects no input.
func (f File) NoFilesError(name string) error {
	return Invalidf(`%s: environment %s has no files. Set its "filename", "kustomize" or "releases" key, or specify -f or --render`,
		f.Name, name)
}

func isNamespace(name string) bool { return len(validation.IsDNS1123Label(name)) == 0 }

// Validate checks the input options that can come from either a flag or a key.
func Validate(o *input.Options) error {
	if err := validateRendering(o); err != nil {
		return err
	}
	for _, pattern := range o.Exclude {
		if pattern == "" || !doublestar.ValidatePattern(pattern) {
			return Invalidf("--exclude %q: invalid glob pattern", pattern)
		}
	}
	for _, name := range o.Inject {
		if !isNamespace(name) || len(o.Inject) > 1 && (name == "all" || name == "none") {
			return Invalidf("--inject %s: specify a list of namespaces, or a single value of \"all\" or \"none\"", strings.Join(o.Inject, ","))
		}
	}
	if o.Istiod.Version != "" {
		if err := audit.CheckVersion(o.Istiod.Version); err != nil {
			return Invalidf("--istio-version: %w", err)
		}
	}
	if o.Istiod.KeySetBytes < 1 || o.Istiod.KeySetBytes > maxKeySetBytes {
		return Invalidf("--jwks-bytes %d: must be from 1 to %d", o.Istiod.KeySetBytes, maxKeySetBytes)
	}
	for _, setting := range o.Istiod.MeshSettings {
		if err := meshsetting.Check(setting); err != nil {
			return Invalidf("--set-mesh: %w", err)
		}
	}
	for _, kv := range o.Istiod.Env {
		if err := mesh.CheckVariable(kv); err != nil {
			return Invalidf("--set-env %q: %w", kv, err)
		}
	}
	return nil
}

func validateRendering(o *input.Options) error {
	for _, assignment := range o.Rendering.Variables {
		if name, _, ok := strings.Cut(assignment, "="); !ok || name == "" {
			return Invalidf("--var %q: expected KEY=VALUE", assignment)
		}
	}
	for _, name := range o.Rendering.KnownHosts {
		if err := render.CheckHost(name); err != nil {
			return Invalidf("--known-host: %w", err)
		}
	}
	downloads := o.Rendering.Network == render.NetworkAllowed || o.Rendering.Network == render.NetworkKnown
	for _, dir := range o.Rendering.ChartDirs {
		if info, err := os.Stat(dir); (err != nil || !info.IsDir()) && !downloads {
			return Invalidf("--chart-dir %s: no such directory", dir)
		}
	}
	return nil
}

// validate checks the combination of the flags and an environment's settings.
func (r *Request) validate(e *Environment) error {
	sides := &e.Sides
	base, head := r.revisions()
	hasRepository := base != "" || head != "" || sides.Rendering.BaseIsCheckout || sides.Rendering.HeadIsCheckout
	if e.Name != "" && sides.Head != "" && !r.Sides.Files() && !hasRepository {
		return fmt.Errorf("--environment %s: neither side is a Git revision or a directory with %s", e.Name, FileName)
	}
	if r.Typed["only-namespace"] && !sides.ReadsCluster() {
		return errors.New("--only-namespace applies only to a live cluster. To filter the report, use -n")
	}
	return cmp.Or(sides.Check(), Validate(&sides.Options))
}
