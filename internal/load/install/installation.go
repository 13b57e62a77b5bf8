package install

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// installation is the translation of one release or installer resource.
type installation struct {
	source      result.Ref
	origin      string // completes "derived from"
	versionNote string // explains how a version range was resolved
	stored      Resolved
	manifests   []tree
	unmodeled   tree // settings that can affect traffic but are not translated, by name
	watched     []watchedSetting
	err         error

	defaultRevision string // an IstioOperator's value for the base chart
}

// resolve returns the Istio version for a declared version or range.
func (in *installation) resolve(declared string) string {
	version, exact := in.stored.resolve(declared)
	if !exact && version != "" {
		in.versionNote = rangeNote(declared, version)
	}
	return version
}

// addTo adds the installation's resources to r, unless its istiod revision is already present.
// The rendered revisions are those that the user supplied as manifests.
func (in *installation) addTo(ctx context.Context, r *load.Result, rendered []string) error {
	if in.err != nil {
		r.Diagnostics = append(r.Diagnostics, result.Diagnostic{Source: in.source.Source, Object: in.source, Text: in.err.Error()})
		return nil //nolint:nilerr // the diagnostic reports it
	}
	var stream strings.Builder
	for _, manifest := range in.manifests {
		stream.WriteString("---\n" + toYAML(manifest))
	}
	decoded, err := load.Bytes(ctx, in.source.Source.File, []byte(stream.String()), "")
	if err != nil {
		return err
	}
	for _, revision := range istiodRevisions(decoded.Objects) {
		if slices.Contains(rendered, revision) {
			in.note(r, "This resource's istiod settings are not used, because the input contains the istiod Deployment of revision "+revision+".")
			return nil
		}
		if slices.Contains(istiodRevisions(r.Objects), revision) {
			in.untranslated(r, stream.String(), "This resource's istiod settings are not used, because another resource also installs revision "+
				revision+". Use --exclude to skip the installation that you do not use.")
		}
	}
	for _, d := range decoded.Diagnostics {
		d.Text = fmt.Sprintf("generated %s %s: %s", d.Object.Kind, d.Object.Name, d.Text)
		d.Source, d.Object = in.source.Source, in.source
		r.Diagnostics = append(r.Diagnostics, d)
	}
	if workloads := in.addMissing(r, decoded.Objects); len(workloads) > 0 {
		in.note(r, "Derived "+strings.Join(workloads, ", ")+" from "+in.origin+"."+in.versionNote)
	}
	if len(in.unmodeled) > 0 {
		names := slices.Sorted(maps.Keys(in.unmodeled))
		in.untranslated(r, toYAML(in.unmodeled), "These installation settings are not modeled: "+strings.Join(names, ", ")+".")
	}
	for _, setting := range in.watched {
		setting.addTo(r, in.source)
	}
	return nil
}

// addMissing adds the objects that r does not define, and returns the names of the added workloads.
func (in *installation) addMissing(r *load.Result, objects []load.Object) (workloads []string) {
	defined := map[result.Ref]bool{}
	for _, o := range r.Objects {
		defined[refOf(load.Object{Obj: o.Obj})] = true
	}
	for _, o := range objects {
		ref := refOf(load.Object{Obj: o.Obj})
		if defined[ref] {
			continue
		}
		r.Objects = append(r.Objects, load.Object{Obj: o.Obj, Source: in.source.Source, Partial: o.Partial, DerivedFrom: &in.source})
		if ref.Kind == "Deployment" || ref.Kind == "DaemonSet" {
			workloads = append(workloads, ref.Namespace+"/"+ref.Name)
		}
	}
	return workloads
}

func (in *installation) note(r *load.Result, message string) {
	r.Gaps = append(r.Gaps, result.Gap{Kind: result.Assumed, Object: in.source, Text: message, Counted: in.versionNote != ""})
}

// untranslated records settings as an unrendered release, so that diff notices when they change.
func (in *installation) untranslated(r *load.Result, settings, message string) {
	gap := result.Gap{Kind: result.Unmodelled, Object: in.source, All: true, Text: message}
	r.Gaps = append(r.Gaps, gap)
	r.Releases = append(r.Releases, release.Release{
		Object: in.source, Name: in.source.Name, ControlPlane: true, Gap: gap, Digest: fmt.Sprintf("%x", sha256.Sum256([]byte(settings))),
	})
}

func istiodRevisions(objects []load.Object) []string {
	var revisions []string
	for _, o := range objects {
		if d, ok := o.Obj.(*appsv1.Deployment); ok && snapshot.DiscoveryContainer(d) != nil {
			revisions = append(revisions, cmp.Or(d.Spec.Template.Labels[revisionLabel], d.Labels[revisionLabel], defaultRevision))
		}
	}
	return revisions
}

func refOf(o load.Object) result.Ref {
	ref := result.Ref{Kind: o.Obj.GetObjectKind().GroupVersionKind().Kind, Source: o.Source}
	if m, ok := o.Obj.(metav1.Object); ok {
		ref.Namespace, ref.Name = m.GetNamespace(), m.GetName()
	}
	if ref.Kind == "IstioOperator" && o.NoNamespace { // it is never applied to a namespace
		ref.Namespace = ""
	}
	return ref
}
