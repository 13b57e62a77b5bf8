package render

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const unconfirmedOverlayCode result.GapCode = "unconfirmed-overlay"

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
		gaps = append(gaps, effect.Unknown(unconfirmedOverlayCode, fileRef(name),
			effect.Problem("requests fail with this new overlay, but nothing in the input shows that it is deployed.").
				Next("If it is deployed, add its own path "+effect.ToInput+". Otherwise, skip it with --exclude.")))
	}
	return head.newOverlays, gaps
}

// rival is a path that conflicts with another one only after a change. The head omits it if it is new.
type rival struct {
	path  string
	isNew bool
	gap   result.Gap
}

// rivalsOfBase returns the paths without which there is no conflict. It keeps those that the base reads, if it can.
func (inv *inventory) rivalsOfBase() (rivals []rival) {
	if inv.Base == nil {
		return nil
	}
	isOld := func(p *part) bool { return inv.Base.entries[p.key] }
	isNew := func(p *part) bool { return !isOld(p) }
	var kept []*part
	for _, p := range append(slices.DeleteFunc(slices.Clone(inv.parts), isNew), slices.DeleteFunc(slices.Clone(inv.parts), isOld)...) {
		i := slices.IndexFunc(p.rivals, func(other *part) bool { return slices.Contains(kept, other) })
		if i < 0 {
			kept = append(kept, p)
			continue
		}
		object := inv.disputed[[2]*part{p, p.rivals[i]}]
		gap := effect.Unknown(unconfirmedOverlayCode, fileRef(p.name),
			effect.Problem("%s and %s now define %s differently, so they cannot be one environment.", p.rivals[i].name, p.name,
				effect.Wording(source.ID{Kind: object.Kind, Namespace: object.Namespace, Name: object.Name}.String())).
				Explain("After the merge, every check of this input would stop with an error.").
				Next("In .mesh-audit.yaml, give each of them its own environment, or add %s to \"exclude\". "+
					"If the check uses --settings-from base, then also accept its result.", p.name))
		gap.Blocks = result.BlocksAll
		gap.Unacceptable = true // until the settings of the head are known to resolve the conflict
		var contents []any
		for _, file := range filesBelow(p.path) {
			contents = append(contents, significantFile(file))
		}
		canOmit := isNew(p) && p.path != p.top && !inv.excluded(p.top, p.path)
		rivals = append(rivals, rival{p.name, canOmit, effect.Bind(gap, contents...)})
	}
	return rivals
}

func (r *run) reportRivals() {
	var gaps effect.Gaps
	for _, one := range r.rivals {
		gaps.Add(one.gap)
	}
	r.out.Gaps = append(r.out.Gaps, gaps.List...)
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
