package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// shownSidecarFixes limits a text report unless all is asked for.
const shownSidecarFixes = 3

// isImport reports whether a fix adds a host to an egress listener of a Sidecar.
func isImport(fix result.Fix) bool {
	return fix.Object.Kind == "Sidecar" && strings.HasSuffix(fix.Field, ".hosts") && strings.HasPrefix(fix.YAML, "- ")
}

// sidecarFix has all hosts that known clients need, and that one Sidecar does not import.
type sidecarFix struct {
	sidecar   result.Ref
	listeners []result.Fix // one for each egress listener
	hosts     int
}

// sidecarFixes combines the imports that requests and new lint findings ask for, the worst request first.
func (v *diffView) sidecarFixes() (fixes []sidecarFix) {
	var imports []result.Fix
	for _, c := range v.worstFirst(func(c *result.CallChange) bool { return len(c.MissingImports) > 0 }) {
		isCovered := func(fix result.Fix) bool { return v.isRepaired(fix) && (c.IsRepaired || len(v.AfterRepair) == 0) }
		imports = append(imports, slices.DeleteFunc(slices.Clone(c.MissingImports), isCovered)...)
	}
	for i := range v.Findings.New {
		if f := &v.Findings.New[i]; len(f.Fix) > 0 && isImport(f.Fix[0]) && !v.isRepaired(f.Fix[0]) {
			imports = append(imports, f.Fix[0])
		}
	}
	for _, ofSidecar := range groupBy(imports, func(fix result.Fix) string { return refName(fix.Object) }) {
		combined := sidecarFix{sidecar: v.located(ofSidecar[0].Object)}
		for _, ofListener := range groupBy(ofSidecar, func(fix result.Fix) string { return fix.Field }) {
			entries := distinct(mapped(ofListener, func(fix result.Fix) string {
				_, entry := splitImport(fix)
				return entry
			}))
			slices.Sort(entries)
			newListener, _ := splitImport(ofListener[0])
			fix := result.Fix{Object: combined.sidecar, Field: ofListener[0].Field, YAML: newListener + strings.Join(entries, "\n")}
			combined.listeners = append(combined.listeners, fix)
			combined.hosts += len(entries)
		}
		fixes = append(fixes, combined)
	}
	return fixes
}

// splitImport separates the last line of a fix, which has the host, from the lines that start a new egress listener.
func splitImport(fix result.Fix) (newListener, entry string) {
	text := strings.TrimSpace(fix.YAML)
	start := strings.LastIndex(text, "\n") + 1
	return text[:start], text[start:]
}

func (f *sidecarFix) title() string {
	return refText(f.sidecar) + " does not import " + count(f.hosts, "host that is", "hosts that are") + " in use"
}

func (f *sidecarFix) notes() []textui.Note {
	return mapped(f.listeners, func(fix result.Fix) textui.Note { return fixNote(&fix, f.sidecar) })
}

func printSidecarFixes(p *textui.Printer, fixes []sidecarFix) {
	for _, fix := range fixes {
		p.Blank()
		p.Headline(textui.Plain, "", fix.title())
		p.Indent().Notes(fix.notes()...)
	}
}
