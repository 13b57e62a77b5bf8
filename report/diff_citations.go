package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// citations decide which files a finding cites for a resource. Each environment can have the resource in its own overlay.
type citations struct {
	own    sourcesByResource
	merged []sourcesByResource // of each environment that has the finding; nil while the environments are still separate
}

// sourcesByResource has a resource's locations in the order in which a finding cites them. Its keys have no source.
type sourcesByResource map[result.Ref][]result.Source

// citing returns a view for wording one finding.
func (v *diffView) citing(c *citations) *diffView {
	cited := *v
	cited.citations = c
	cited.told = map[string]bool{}
	return &cited
}

// located returns a resource with the locations of all environments of the finding, or with none until those are known.
func (v *diffView) located(object result.Ref) result.Ref {
	if release := v.Releases[object]; release != "" {
		object.Source.File = "Helm release " + release
	}
	c := v.citations
	source := object.Source
	if c == nil || source.File == "" {
		return object
	}
	object.Source = result.Source{}
	if !slices.Contains(c.own[object], source) {
		c.own[object] = append(c.own[object], source)
	}
	if c.merged == nil {
		return object
	}
	position := slices.Index(c.own[object], source)
	var locations []string
	for _, other := range c.merged {
		if sources := other[object]; position < len(sources) {
			locations = append(locations, sources[position].String())
		}
	}
	locations = distinct(locations)
	if len(locations) > 1 {
		source = result.Source{File: listText(locations, namedEnvironments)}
	}
	object.Source = source
	return object
}

// refText names a resource in a finding.
func (v *diffView) refText(object result.Ref) string { return refText(v.located(object)) }

func (v *diffView) causeText(c result.Cause) string {
	c.Object = v.located(c.Object)
	c.Text = v.quoted(c.Text)
	return causeText(c)
}

// cited returns an input with the lines that this report points to. The input can be nil.
func (v *diffView) cited(in *result.Input) *result.Input {
	if in == nil {
		return nil
	}
	in = new(*in)
	if in.Change == "changed" && in.Text != "" {
		in.Parameters = cmp.Or(in.Parameters, v.installerOf(in.Head))
	}
	if !v.citesEdits && v.citations == nil {
		return in
	}
	if v.citesEdits && in.EditedLine > 0 {
		in.Head.Source.Line = in.EditedLine
	}
	if in.Head.IsZero() {
		in.Base = v.located(in.Base)
	}
	in.Head = v.located(in.Head)
	in.Parameters = v.located(in.Parameters)
	return in
}

// installerOf returns the resource from whose settings an operator generates a part of the control plane, or the zero Ref.
// The part has the location of that resource, and a limitation says that it was derived.
func (v *diffView) installerOf(part result.Ref) result.Ref {
	for i := range v.Gaps {
		object := v.Gaps[i].Object
		kind, _, _ := strings.Cut(object.Kind, ".")
		isInstaller := kind == "IstioOperator" || kind == "Istio" || kind == "IstioRevision"
		if isInstaller && object.Name != "" && object.Source == part.Source && part.Source.File != "" {
			return object
		}
	}
	return result.Ref{}
}

// declarationText is the cause of an unreachable request whose edit changes no proxy's input.
func (v *diffView) declarationText(c *result.CallChange) string {
	if len(c.KnownClients) == 0 {
		return v.refText(c.Declaration.Object)
	}
	known := c.KnownClients[0]
	known.Object = v.located(known.Object)
	return knownClientText(known)
}
