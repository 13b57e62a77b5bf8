package accept

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// unanalyzed is a reason why a comparison has no verdict.
type unanalyzed struct {
	names    []string // that an entry can use, the narrowest first
	accepted **result.Acceptance
	gap      result.Gap
	digest   string // of the cause and the edit
	// resourceDigest is that of the gap's object, if the change adds or edits it. Earlier releases stored it.
	resourceDigest string
	// replaced is the reason that earlier releases reported for the same edit. It can be nil.
	replaced *unanalyzed
}

// entry returns the narrowest entry.
func (u *unanalyzed) entry() Name {
	return Name{Text: u.names[0], Field: u.gap.Field, Digest: u.digest}
}

func (u *unanalyzed) matches(entry Name) bool {
	if !allows(entry.Field, u.gap.Field) {
		return false
	}
	if u.replaced != nil && u.replaced.matches(entry) {
		return true
	}
	coversEveryVersion := entry.Digest == "" && entry.Message == ""
	earlierDigest, _, _ := strings.Cut(u.digest, "-") // see TrialDigest
	isSameVersion := entry.Digest == u.digest || entry.Digest == earlierDigest
	return slices.Contains(u.names, entry.Text) && (isSameVersion || coversEveryVersion) || u.matchesLegacy(entry)
}

func allows(wanted, actual string) bool { return wanted == "" || wanted == actual }

func namesOf(object result.Ref) []string {
	kind, _, _ := strings.Cut(object.Kind, ".")
	name := strings.TrimPrefix(object.Namespace+"/"+object.Name, "/")
	return []string{kind + "/" + name, object.Kind + "/" + name}
}

// namesOfGap returns the names of a gap's resource and file. Without either, as for a limit of the search, it returns the code.
func namesOfGap(g *result.Gap, paths Paths) (names []string) {
	file := g.Object.Source.File
	if g.Object.Kind == "File" {
		file = cmp.Or(file, g.Object.Name)
	} else if g.Object.Name != "" {
		names = namesOf(g.Object)
	}
	if file != "" {
		names = append(names, paths(file))
	}
	if len(names) == 0 {
		return []string{cmp.Or(g.Object.Kind, string(g.Code), string(g.Kind))}
	}
	return names
}

func unanalyzedOf(d *result.Diff, paths Paths) (list []unanalyzed) {
	versions := map[string][]string{} // one for each cluster that has the resource
	edits := effect.Edits(d)
	for i := range edits {
		if in := &edits[i]; in.Digest != "" || in.Head.IsZero() && !in.Base.IsZero() {
			name := namesOf(cmp.Or(in.DigestOf, in.Ref()))[0]
			versions[name] = append(versions[name], in.Digest)
		}
	}
	allEdits := editsOf(d)
	add := func(gap result.Gap, accepted **result.Acceptance) {
		u := unanalyzed{names: namesOfGap(&gap, paths), accepted: accepted, gap: gap}
		edit := []string{allEdits}
		if own := versions[u.names[0]]; own != nil {
			edit = own
			u.resourceDigest = own[len(own)-1]
		}
		u.digest = cmp.Or(gap.Digest, effect.Digest(gap.Code, gap.Facts, edit))
		if gap.Code == unseen.RequestsCode && gap.Object.Kind == "Sidecar" {
			u.replaced = new(u)
			u.replaced.gap = effect.Unknown("policy-pods-missing", gap.Object, effect.Message{})
			u.replaced.digest = effect.Digest(u.replaced.gap.Code, u.replaced.gap.Facts, edit)
		}
		list = append(list, u)
	}
	for i := range d.Diagnostics {
		if x := &d.Diagnostics[i]; x.Blocking() {
			add(gapOfDocument(x), &x.Accepted)
		}
	}
	for i := range d.Gaps {
		if g := &d.Gaps[i]; g.Blocking() && !g.Unacceptable && !effect.IsFailedDownload(*g) { // an outage needs a retry
			add(withStoredCode(*g), &g.Accepted)
		}
	}
	for i := range d.Inputs {
		if in := &d.Inputs[i]; in.Unknown {
			add(result.Gap{Code: "unknown-effect", Object: in.Ref()}, &in.Accepted)
		}
	}
	return list
}

// gapOfDocument binds a new invalid document to its text. For an older one, the rest of the change is what was reviewed.
func gapOfDocument(x *result.Diagnostic) result.Gap {
	gap := result.Gap{Kind: result.Unread, Code: "invalid-document", Object: x.Object}
	gap.Object.Source = x.Source
	if x.Side == "head" && x.Document != "" {
		return effect.Bind(gap, strings.Fields(x.Document))
	}
	return gap
}

// editsOf identifies the new versions of the resources and settings that a change edits, except for routine edits.
func editsOf(d *result.Diff) string {
	var edits []string
	inputs := effect.Edits(d)
	for i := range inputs {
		switch in := &inputs[i]; {
		case in.Kind != result.InputObject:
			edits = append(edits, istiodDigests(d)...)
		case !isRoutine(in):
			edits = append(edits, namesOf(cmp.Or(in.DigestOf, in.Ref()))[1]+" "+in.Digest)
		}
	}
	slices.Sort(edits)
	return effect.Digest(edits)
}

// isRoutine reports whether only images, timeouts, retries or a positive number of replicas change.
func isRoutine(in *result.Input) bool {
	if len(in.Fields) == 0 {
		return in.Digest == "" && !in.Head.IsZero()
	}
	return !slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool {
		isScaling := f.Path == "spec.replicas" && f.After != "" && f.After != "0"
		return !isScaling && !isTiming(f)
	})
}

func isTiming(f result.FieldChange) bool {
	return slices.Contains([]string{"timeout", "retries"}, effect.RouteDetail(f.Path))
}

// TrialDigest returns the digest for the gap of a trial. If earlier releases listed other inputs, it starts with their digest.
func TrialDigest(code result.GapCode, trial *result.Diff) string {
	earlier := effect.Digest(code, version(earlierEditsOf(trial).Diff))
	if current := effect.Digest(code, version(trial)); current != earlier {
		return earlier + "-" + current
	}
	return earlier
}

// version identifies the edits of a comparison, including those that were not analyzed.
func version(d *result.Diff) string {
	digests := []string{editsOf(d)}
	for _, u := range unanalyzedOf(d, strings.Clone) {
		digests = append(digests, u.digest)
	}
	slices.Sort(digests)
	return effect.Digest(digests)
}
