package placeholder

// inferredIndexes indexes the revisions of a mesh, oldest first, after replacing the default namespaces and variable values that would
// detach routes from their Gateways. The first revision decides the namespaces. It returns nil if a revision has running pods.
func inferredIndexes(revisions ...Input) []*index {
	indexes := indexAll(revisions)
	if indexes == nil {
		return nil
	}
	if moves := indexes[0].relocations(); len(moves) > 0 {
		for _, in := range revisions {
			for _, move := range moves {
				move.apply(in.Files)
			}
		}
		indexes = indexAll(revisions)
	}
	lost := lostSubstitutions(indexes[0], indexes[len(indexes)-1])
	given := givenValues(revisions[0], lost)
	changed := false
	for _, in := range revisions {
		changed = given.replace(in.Files)
	}
	if changed {
		indexes = indexAll(revisions)
	}
	values := hostValues{}
	for i, x := range indexes {
		if i == 0 {
			values.pairUnset(x, lost)
		}
		values.infer(x)
		if i > 0 {
			x.files.Gaps = append(x.files.Gaps, values.replacedHostGaps(indexes[i-1].files, x.files)...)
		}
	}
	for _, in := range revisions {
		changed = values.apply(in.Files)
	}
	if changed {
		return indexAll(revisions)
	}
	return indexes
}

func indexAll(revisions []Input) (indexes []*index) {
	for _, in := range revisions {
		x := newIndex(in)
		if x == nil {
			return nil
		}
		indexes = append(indexes, x)
	}
	return indexes
}
