package change

// checkRejectedListener counts a request as lost if Envoy starts to reject its listener. The request may still arrive as
// passthrough traffic, but a restarted client does not become ready.
func (*classifier) checkRejectedListener(v *verdict) {
	before, after := v.Before.Worst, v.After.Worst
	if before != nil && after != nil && before.Outcome.Succeeded() && before.LackingListener() == nil && after.LackingListener() != nil {
		v.category = broken
	}
}
