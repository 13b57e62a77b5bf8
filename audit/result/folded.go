package result

// FoldedChanges are the xDS resources, virtual hosts and filter chains that a Sidecar adds or removes. They have the same
// Kind, Inputs and Audience, so the first one stands for all in Diff.Changes. A comparison folds changes only on request.
type FoldedChanges struct {
	// Catalog lists the folded changes of all Sidecars in a Diff, sorted, without inputs or audience. It is shared and read-only.
	// If the audits have shared parts, a virtual host appears in only one of the route configurations that have it.
	Catalog []Change
	// Has reports whether a position in the catalog belongs to this Sidecar.
	Has func(position int) bool
	// Expand returns the complete change for such a position.
	Expand func(position int) Change
}

// edit applies a function to each change that is expanded later.
func (f *FoldedChanges) edit(apply func(*Change)) {
	expand := f.Expand
	f.Expand = func(position int) Change {
		c := expand(position)
		apply(&c)
		return c
	}
}

// positionsByCause returns, for each cause of changed requests, the positions in the catalog of the services that they involve.
// It omits the requests that no known client sends, which can involve every service.
func positionsByCause(catalog []Change, relevant map[impactKey][]*CallChange) map[string][]int {
	byService := map[string][]int{}
	for i := range catalog {
		byService[catalog[i].Service] = append(byService[catalog[i].Service], i)
	}
	byCause := map[string][]int{}
	for key, calls := range relevant {
		loss := Change{Kind: Lost}
		loss.setImpact(calls, true)
		if loss.Noticed() || len(loss.Fails) > 0 {
			byCause[key.cause] = append(byCause[key.cause], byService[key.service]...)
		}
	}
	return byCause
}
