package mesh

// ByAddress tells whether clients come to a gateway by its pod's address, too: it has its node's,
// or the input has no Service for it.
func (p *Proxy) ByAddress() bool { return len(p.Targets) == 0 || p.Pod.HostNetwork }
