package fairness

import (
	"fmt"

	flowcontrolv1 "k8s.io/api/flowcontrol/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// List is objects to apply.
type List struct {
	APIVersion string   `json:"apiVersion"`
	Kind       string   `json:"kind"`
	Items      []Object `json:"items"`
}

// Object is a FlowSchema or a PriorityLevelConfiguration.
type Object struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Metadata   map[string]string `json:"metadata"`
	Spec       any               `json:"spec"`
}

// Isolate gives the requests of one of an answer's askers a priority level of their own.
// Istiod's has seats that nobody borrows; ours borrows none, so that we are in nobody's way.
// It fails for who is not limited.
func Isolate(q Question, who *result.Asker) (*List, error) {
	c := configOf(q.Snapshot, DefaultSeats)
	now := c.sort(&who.User, &request{verb: "list", resource: "pods"})
	if c.levels[now.spec.PriorityLevelConfiguration.Name].Exempt {
		return nil, fmt.Errorf("cannot create a dedicated priority level for %s (%s): FlowSchema %s exempts these requests from all limits",
			who.Name, who.User.Name, now.name)
	}
	precedence := now.precedence() - 1
	if precedence < 1 {
		return nil, fmt.Errorf("cannot override FlowSchema %s, which already has the highest precedence (matchingPrecedence 1)", now.name)
	}
	none, shares := int32(0), int32(30)
	limited := &flowcontrolv1.LimitedPriorityLevelConfiguration{NominalConcurrencyShares: &shares, LendablePercent: &none}
	name := "istiod"
	if who.Name == You {
		name, shares = "mesh-audit", 5
		limited.LendablePercent, limited.BorrowingLimitPercent = nil, &none
	}
	// All requests are one flow: further queues would stay empty.
	limited.LimitResponse = flowcontrolv1.LimitResponse{
		Type: flowcontrolv1.LimitResponseTypeQueue, Queuing: &flowcontrolv1.QueuingConfiguration{Queues: 1, HandSize: 1, QueueLengthLimit: 500},
	}
	subject := user(who.User.Name)
	if namespace, account, is := accountOf(who.User.Name); is {
		subject = flowcontrolv1.Subject{Kind: flowcontrolv1.SubjectKindServiceAccount, ServiceAccount: &flowcontrolv1.ServiceAccountSubject{Namespace: namespace, Name: account}}
	}
	object := func(kind string, spec any) Object {
		return Object{flowcontrolv1.SchemeGroupVersion.String(), kind, map[string]string{"name": name}, spec}
	}
	return &List{"v1", "List", []Object{
		object("PriorityLevelConfiguration", flowcontrolv1.PriorityLevelConfigurationSpec{Type: flowcontrolv1.PriorityLevelEnablementLimited, Limited: limited}),
		object("FlowSchema", flowcontrolv1.FlowSchemaSpec{
			PriorityLevelConfiguration: flowcontrolv1.PriorityLevelConfigurationReference{Name: name},
			MatchingPrecedence:         precedence, Rules: []flowcontrolv1.PolicyRulesWithSubjects{all(subject)},
		}),
	}}, nil
}
