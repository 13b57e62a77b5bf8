package delivery

import (
	"cmp"
	"reflect"
	"slices"
)

// placer decides where a change may go.
type placer struct {
	*inventory
	rankings map[string][]*candidate // by namespace
	supplied map[string]bool         // see namespaceOfTargetFile
	separate *separateDirectory      // see offerSeparateDirectory
}

// place returns a placement for each deployer that has the object, or one for a new object.
// It returns none if the repository already has the change.
func (pl *placer) place(c *Change, suffix string) ([]*placement, *Refusal) {
	existing := filter(pl.objects[c.Object], func(o *object) bool { return c.Hosts == nil || pl.maintains(o) })
	var placements []*placement
	for _, o := range existing {
		isCurrent := c.Hosts == nil && !c.Delete && reflect.DeepEqual(c.edited(o.value()), o.value())
		if isCurrent {
			continue
		}
		if c.IsAsVerified != nil && !c.IsAsVerified(o.value()) {
			return nil, cmp.Or(pl.checkLiteral(c),
				c.refuse("%s differs from the mesh that was verified. Deploy that version first.", o.document.Source))
		}
		p, refusal := pl.placeEdit(c, o)
		if refusal != nil {
			refusal.Definition = pl.nameOf(o.path)
			refusal.Field = o.field()
			return nil, refusal
		}
		placements = append(placements, p)
	}
	inOtherFile := func(p *placement) bool { return p.methods[0].file != placements[0].methods[0].file }
	if pl.ambiguity != nil && (len(placements) < 2 || slices.ContainsFunc(placements, inOtherFile)) {
		return nil, c.refuse("%v.", pl.ambiguity)
	}
	if len(existing) > 0 {
		return placements, pl.checkSidecarsAreDeployed(c)
	}
	if c.Delete && (pl.hasDeletionPatch(c.Object) || pl.isRemoved(c.Object)) {
		return nil, nil
	}
	p, refusal := pl.placeAddition(c, suffix)
	if refusal != nil {
		refusal.isOfPlace = c.belongsWithSidecars() && c.Manifest != ""
		return nil, refusal
	}
	return []*placement{p}, pl.checkSidecarsAreDeployed(c)
}

func (pl *placer) placeOf(p *placement) Place {
	place := Place{File: p.methods[0].file.name, IsPatch: p.methods[0].kind == appendPatch || p.methods[0].kind == editInlinePatch}
	place.Rendered = !p.deployer.evidence().isPlain()
	place.IsUndeployed = pl.isUndeployed(p)
	if o := p.existing; o != nil {
		place.Rendered = place.Rendered || o.document.ID != o.id && o.id.Namespace != "default"
		place.Definition = pl.nameOf(p.existing.path)
		place.Field = o.field()
		place.SharedWith = pl.describeAll(pl.sharers(cmp.Or(p.application, o).deployer, o.path))
	}
	if !p.deployer.evidence().isAssumed() {
		place.Deployer = pl.describe(p.deployer)
		place.Manager = p.deployer.manager()
		place.NoPruning = p.deployer.evidence().noPruning()
	}
	if list := p.methods[0].list; list != nil {
		place.ListedIn = list.name
	}
	return place
}
