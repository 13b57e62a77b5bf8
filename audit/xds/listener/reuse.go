package listener

import "sync"

// inboundShapes holds the inbound listeners that were built, by shapeKey. Several builders can use it concurrently.
type inboundShapes struct{ byKey sync.Map }

func (s *inboundShapes) get(key string, build func() *inboundShape) *inboundShape {
	known, found := s.byKey.Load(key)
	if !found {
		known, _ = s.byKey.LoadOrStore(key, build())
	}
	shape, _ := known.(*inboundShape)
	return shape
}

// ReuseInbound makes the builder share its inbound listeners with another builder for the same policies and settings.
func (b *Builder) ReuseInbound(other *Builder) { b.inboundShapes = other.inboundShapes }
