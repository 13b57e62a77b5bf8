package snapshot

// Layout is what a policy's manifest shows in addition to its spec.
type Layout struct {
	Misplaced []MisplacedField
}

// MisplacedField is an unknown field whose name the kind has at another level.
type MisplacedField struct {
	Path    string   // such as spec.to
	Parents []string // where the kind has that field, such as spec.rules[]
}

// SetLayout sets Meta.Layout for the objects that are added next.
func (b *Builder) SetLayout(layout *Layout) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.layout = layout
}
