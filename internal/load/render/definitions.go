package render

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Definition is one of the places that define a resource. The analysis uses the last one.
type Definition struct {
	Source   result.Source
	Deployer source.Deployer
	Text     uint64 // a hash of the document, which is valid only within one process
	Digest   string // of the fields that affect traffic; set only for a resource with several definitions
}

// HasDefinitions reports whether Summary.Definitions covers a resource: a route, policy, Service or workload.
func HasDefinitions(id source.ID) bool { return id.ConfiguresTraffic() || id.Group == "apps" }

// CompareDefinitions reports the changes that another definition of the same resource hides.
func CompareDefinitions(base, head *Summary) (gaps []result.Gap) {
	onlyBuilds := base.Kustomizations > 0 && head.Kustomizations > 0
	for _, all := range base.Definitions {
		onlyBuilds = onlyBuilds && countAtLeast(all, source.Build) == len(all)
	}
	var hiddenRemovals []result.Ref
	byName := func(a, b source.ID) int {
		return cmp.Or(cmp.Compare(a.String(), b.String()), cmp.Compare(a.Group, b.Group))
	}
	for _, id := range slices.SortedFunc(maps.Keys(head.Definitions), byName) {
		before, after := base.Definitions[id], head.Definitions[id]
		isCombined := countAtLeast(after, source.Named) > 0 // the user chose these sources, so each of them is deployed
		used := after[len(after)-1]
		ref := result.Ref{Kind: id.Kind, Namespace: id.Namespace, Name: id.Name, Source: used.Source}
		deployer := source.Directory
		if countAtLeast(before, source.Controller) > countAtLeast(before, source.Named) {
			deployer = source.Controller
		} else if onlyBuilds {
			deployer = source.Build
		}
		isHidden := func(d Definition) bool {
			// An overlay includes the edit of its base.
			sharesEdit := isCombined && d.Source.File == used.Source.File && isNewVersion(used, before)
			return !sharesEdit && isHiddenChange(d, used, before)
		}
		if !isCombined && countAtLeast(after, deployer) < countAtLeast(before, deployer) {
			hiddenRemovals = append(hiddenRemovals, ref)
		} else if i := slices.IndexFunc(after, isHidden); i >= 0 {
			ref.Source = after[i].Source
			gaps = append(gaps, effect.Bind(effect.Unknown("definition-overridden", ref,
				effect.Problem("this resource was added or changed, but it was not analyzed, because a resource with the same name at %s "+
					"overrides it.", effect.Wording(used.Source.String())).
					Next("Rename one of the resources, or skip the unused copy with --exclude.")), after[i].Digest))
		}
	}
	if len(hiddenRemovals) > 0 {
		gaps = append(gaps, hiddenRemovalGap(hiddenRemovals))
	}
	return gaps
}

func countAtLeast(definitions []Definition, deployer source.Deployer) (n int) {
	for _, d := range definitions {
		if d.Deployer >= deployer {
			n++
		}
	}
	return n
}

// isHiddenChange reports an overridden definition that might be deployed, and that the base revision does not have.
func isHiddenChange(d, used Definition, before []Definition) bool {
	isStrayCopy := d.Deployer == source.Directory && used.Deployer == source.Controller
	return d.Digest != used.Digest && !isStrayCopy && isNewVersion(d, before)
}

func isNewVersion(d Definition, before []Definition) bool {
	if len(before) == 1 {
		return d.Text != before[0].Text
	}
	return !slices.ContainsFunc(before, func(old Definition) bool { return old.Digest == d.Digest })
}

func hiddenRemovalGap(resources []result.Ref) result.Gap {
	message := effect.Problem("the change removes one definition of this resource, but the input contains another definition, " +
		"so the removal was not analyzed.").
		Next("Select one environment with -f or -k, or skip copies that are not deployed with --exclude.")
	var names []any
	if len(resources) > 1 {
		message = message.Explain("In total, %d resources have this problem.", len(resources))
	}
	for _, r := range resources {
		names = append(names, r.Kind, r.Namespace, r.Name)
	}
	return effect.Bind(effect.Unknown("definition-removed", resources[0], message), names...)
}
