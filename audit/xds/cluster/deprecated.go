package cluster

// KeepForReuse has no effect.
//
// Deprecated: Package xds reuses the clusters of whole scopes.
func (b *Builder) KeepForReuse(*Builder) {}

// Reuse has no effect.
//
// Deprecated: Package xds reuses the clusters of whole scopes.
func (b *Builder) Reuse([]*Builder) {}
