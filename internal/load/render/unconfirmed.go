package render

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// baseDirectory matches the conventional names of kustomizations that only overlays deploy.
var baseDirectory = regexp.MustCompile(`(^|[/_.-])(bases?|common|shared|components?)($|[/_.-])`)

// collectUnconfirmed lists the paths that were read, although nothing shows that they are deployed. They can hide a failure:
// a draft policy denies a request on both sides, or a spare overlay replaces the edited field.
func (r *run) collectUnconfirmed() {
	summary := &r.out.Summary
	for _, e := range r.entries {
		if !summary.entries[e.key] || e.named || e.selfManaged || len(e.controllers) > 0 || e.path == e.top {
			continue
		}
		var docs []source.Document
		if e.own != nil {
			docs = e.own.docs
		} else if len(summary.deployed) > 0 {
			docs = e.documents(restrictiveKinds...)
		}
		restricts := slices.ContainsFunc(docs, func(doc source.Document) bool { return slices.Contains(restrictiveKinds, doc.Kind) })
		if e.kind == kustomizationEntry && modifiesSibling(e) {
			summary.unconfirmed, summary.overlays = append(summary.unconfirmed, e.name), append(summary.overlays, e.name)
			if r.Base != nil && !r.Base.hasEntry(e.key) {
				summary.newOverlays = append(summary.newOverlays, e.name)
			}
		} else if restricts && len(summary.deployed) > 0 {
			summary.unconfirmed = append(summary.unconfirmed, e.name)
		}
	}
}

// NewOverlays returns the unconfirmed overlays that a change adds, with the gaps that replace any failures that they cause.
func NewOverlays(base, head *Summary) (names []string, gaps []result.Gap) {
	if len(effect.Unmatched(base.overlays, head.overlays, strings.Clone)) > 0 { // the change might rename one
		return nil, nil
	}
	for _, name := range head.newOverlays {
		gaps = append(gaps, effect.Unknown("unconfirmed-overlay", fileRef(name),
			effect.Problem("requests fail with this new overlay, but nothing in the input shows that it is deployed.").
				Next("If it is deployed, add its own path "+effect.ToInput+". Otherwise, skip it with --exclude.")))
	}
	return head.newOverlays, gaps
}

func modifiesSibling(overlay *entry) bool {
	return slices.ContainsFunc(basesOf(overlay.path), func(at source.Path) bool {
		return overlay.top.Contains(at) && !baseDirectory.MatchString(at.From(overlay.top))
	})
}

// Adopted is a path that the base revision reads on its own, and that the change adds to Flux, Argo CD or the settings.
// The base only assumes that the path is deployed, which hides the effect of deploying it.
type Adopted struct{ Path, Key string }

func (r *run) collectAdopted() {
	summary := &r.out.Summary
	for _, e := range r.entries {
		if r.Base != nil && r.Base.entries[e.key] && !e.named && !summary.entries[e.key] && summary.referenced[e.key]&readByController != 0 {
			summary.Adopted = append(summary.Adopted, Adopted{e.name, e.key})
		}
		if r.Base != nil && e.release != nil && e.release.IsNew && e.own != nil && len(e.own.docs) > 0 {
			switch chart := e.path.Join(e.release.Chart); {
			case r.Base.scripted[chart.Key()] || publishedIstioChart.MatchString(e.release.Repository+"/"+e.release.Chart): // already installed
			case e.own.hadOutput(): // the base uses the head's settings
				summary.Adopted = append(summary.Adopted, Adopted{chart.String(), e.key})
			case r.Base.entries[chart.Join("Chart.yaml").Key()]:
				summary.Adopted = append(summary.Adopted, Adopted{chart.String(), chart.Join("Chart.yaml").Key()})
				summary.declaredCharts = append(summary.declaredCharts, chart.String())
			}
		}
	}
}

// OnlyGainsRelease reports a chart directory whose files are unchanged, and that the change adds to the "releases" setting.
func (s *Summary) OnlyGainsRelease(chart string) bool {
	if s == nil || !slices.Contains(s.declaredCharts, chart) {
		return false
	}
	changed, known := s.gitChanges()
	return known && !slices.ContainsFunc(changed, func(name string) bool { return chart == "." || strings.HasPrefix(name, chart+"/") })
}
