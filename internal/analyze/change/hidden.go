package change

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// checkNewFault reports a request that already fails, and that would still fail after its old fault is repaired.
// It also records a second fault behind a new failure, so that accepting the first does not accept both.
func (c *classifier) checkNewFault(v *verdict) {
	if v.category == broken && v.replacement == nil {
		v.secondFault = dataplane.SecondFault(c.Networks[reach.Base], v.Before.Worst, c.Networks[reach.Head], v.After.Worst)
	}
	if v.NewFault == nil || v.category == broken || v.replacement != nil || v.reachesAddedGateway() || v.missesAssumedGateway() {
		return
	}
	before, after := describeOutcome(&v.Before), describeOutcome(&v.After)
	before.Text = "already fails for another reason: " + before.Text
	switch fault := &v.NewFault.Outcome; {
	case fault.Reason == dataplane.UndeclaredPort:
		after.Text += fmt.Sprintf(", with a new fault: no container declares port %d", fault.ContainerPort)
	case fault.Reason != after.Reason:
		after.Text += ", which hides a new fault: " + problemText(fault)
	}
	v.category, v.before, v.after = broken, &before, &after
	if doubt := c.Networks[reach.Head].Doubt(v.NewFault); doubt.Text != "" {
		v.setDoubtful(after, ". However, ", doubt)
	}
}
