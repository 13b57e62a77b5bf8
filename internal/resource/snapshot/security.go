package snapshot

// SecuritySelector returns the labels that a security policy selects, and whether the cluster has such a policy.
func (s *Snapshot) SecuritySelector(key Key) (labels map[string]string, exists bool) {
	if p := Find(s.AuthorizationPolicies, key); p != nil {
		return p.Spec.GetSelector().GetMatchLabels(), true
	}
	if p := Find(s.PeerAuthentications, key); p != nil {
		return p.Spec.GetSelector().GetMatchLabels(), true
	}
	if p := Find(s.RequestAuthentications, key); p != nil {
		return p.Spec.GetSelector().GetMatchLabels(), true
	}
	return nil, false
}
