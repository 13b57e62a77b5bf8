package fairness

import (
	"slices"

	flowcontrolv1 "k8s.io/api/flowcontrol/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Kubernetes' own objects (k8s.io/apiserver pkg/apis/flowcontrol/bootstrap/default.go,
// 0.37.2); make e2e compares them with those of a real API server.

// defaultLevels are those that limit; "exempt" is beside them.
var defaultLevels = []struct {
	name                     string
	shares, lendable         int32
	queues, handSize, length int32 // queues 0: rejects
}{
	{flowcontrolv1.PriorityLevelConfigurationNameCatchAll, 5, 0, 0, 0, 0},
	{"global-default", 20, 50, 128, 6, 50},
	{"leader-election", 10, 0, 16, 4, 50},
	{"node-high", 40, 25, 64, 6, 50},
	{"system", 30, 33, 64, 6, 50},
	{"workload-high", 40, 50, 128, 6, 50},
	{"workload-low", 100, 90, 128, 6, 50},
}

var (
	everybody       = []flowcontrolv1.Subject{group("system:unauthenticated"), group("system:authenticated")}
	nodes           = []flowcontrolv1.Subject{group("system:nodes")}
	systemAccounts  = flowcontrolv1.Subject{Kind: flowcontrolv1.SubjectKindServiceAccount, ServiceAccount: &flowcontrolv1.ServiceAccountSubject{Namespace: "kube-system", Name: "*"}}
	leases          = flowcontrolv1.ResourcePolicyRule{Verbs: every, APIGroups: []string{"coordination.k8s.io"}, Resources: []string{"leases"}, Namespaces: every}
	electing        = flowcontrolv1.ResourcePolicyRule{Verbs: []string{"get", "create", "update"}, APIGroups: leases.APIGroups, Resources: leases.Resources, Namespaces: every}
	nodeStatus      = flowcontrolv1.ResourcePolicyRule{Verbs: every, APIGroups: []string{""}, Resources: []string{"nodes", "nodes/status"}, Namespaces: every, ClusterScope: true}
	every           = []string{"*"}
	allResources    = []flowcontrolv1.ResourcePolicyRule{{Verbs: every, APIGroups: every, Resources: every, Namespaces: every, ClusterScope: true}}
	allNonResources = []flowcontrolv1.NonResourcePolicyRule{{Verbs: every, NonResourceURLs: every}}
	probes          = []flowcontrolv1.NonResourcePolicyRule{{Verbs: []string{"get"}, NonResourceURLs: []string{"/healthz", "/readyz", "/livez"}}}
)

func group(name string) flowcontrolv1.Subject {
	return flowcontrolv1.Subject{Kind: flowcontrolv1.SubjectKindGroup, Group: &flowcontrolv1.GroupSubject{Name: name}}
}

func user(name string) flowcontrolv1.Subject {
	return flowcontrolv1.Subject{Kind: flowcontrolv1.SubjectKindUser, User: &flowcontrolv1.UserSubject{Name: name}}
}

var defaultSchemas = []struct {
	name, level string
	precedence  int32
	rule        flowcontrolv1.PolicyRulesWithSubjects
}{
	{"exempt", "exempt", 1, all(group("system:masters"))},
	{"probes", "exempt", 2, flowcontrolv1.PolicyRulesWithSubjects{Subjects: everybody, NonResourceRules: probes}},
	{"system-leader-election", "leader-election", 100, some(electing, user("system:kube-controller-manager"), user("system:kube-scheduler"), systemAccounts)},
	{"system-node-high", "node-high", 400, flowcontrolv1.PolicyRulesWithSubjects{Subjects: nodes, ResourceRules: []flowcontrolv1.ResourcePolicyRule{nodeStatus, leases}}},
	{"system-nodes", "system", 500, all(nodes...)},
	{"kube-controller-manager", "workload-high", 800, all(user("system:kube-controller-manager"))},
	{"kube-scheduler", "workload-high", 800, all(user("system:kube-scheduler"))},
	{"kube-system-service-accounts", "workload-high", 900, all(systemAccounts)},
	{"service-accounts", "workload-low", 9000, all(group("system:serviceaccounts"))},
	{"global-default", "global-default", 9900, all(everybody...)},
	{flowcontrolv1.FlowSchemaNameCatchAll, "catch-all", 10000, all(everybody...)},
}

func all(subjects ...flowcontrolv1.Subject) flowcontrolv1.PolicyRulesWithSubjects {
	return flowcontrolv1.PolicyRulesWithSubjects{Subjects: subjects, ResourceRules: allResources, NonResourceRules: allNonResources}
}

func some(rule flowcontrolv1.ResourcePolicyRule, subjects ...flowcontrolv1.Subject) flowcontrolv1.PolicyRulesWithSubjects {
	return flowcontrolv1.PolicyRulesWithSubjects{Subjects: subjects, ResourceRules: []flowcontrolv1.ResourcePolicyRule{rule}}
}

// complete adds Kubernetes' own objects that the input lacks. The list of a whole cluster
// has catch-all, and lacks nothing.
func (c *config) complete(snap *snapshot.Snapshot) {
	if slices.ContainsFunc(snap.FlowSchemas, func(s snapshot.Config[*flowcontrolv1.FlowSchemaSpec]) bool {
		return s.Name == flowcontrolv1.FlowSchemaNameCatchAll
	}) && len(snap.PriorityLevels) > 0 {
		return
	}
	if c.levels[flowcontrolv1.PriorityLevelConfigurationNameExempt] == nil {
		c.addLevel("exempt", &flowcontrolv1.PriorityLevelConfigurationSpec{Type: flowcontrolv1.PriorityLevelEnablementExempt}, true)
	}
	for _, d := range defaultLevels {
		if c.levels[d.name] != nil {
			continue
		}
		limited := &flowcontrolv1.LimitedPriorityLevelConfiguration{NominalConcurrencyShares: &d.shares, LendablePercent: &d.lendable}
		limited.LimitResponse.Type = flowcontrolv1.LimitResponseTypeReject
		if d.queues > 0 {
			limited.LimitResponse = flowcontrolv1.LimitResponse{
				Type:    flowcontrolv1.LimitResponseTypeQueue,
				Queuing: &flowcontrolv1.QueuingConfiguration{Queues: d.queues, HandSize: d.handSize, QueueLengthLimit: d.length},
			}
		}
		c.addLevel(d.name, &flowcontrolv1.PriorityLevelConfigurationSpec{Type: flowcontrolv1.PriorityLevelEnablementLimited, Limited: limited}, true)
	}
	for _, d := range defaultSchemas {
		if !slices.ContainsFunc(c.schemas, func(s schema) bool { return s.name == d.name }) {
			c.schemas = append(c.schemas, schema{d.name, &flowcontrolv1.FlowSchemaSpec{
				PriorityLevelConfiguration: flowcontrolv1.PriorityLevelConfigurationReference{Name: d.level},
				MatchingPrecedence:         d.precedence, Rules: []flowcontrolv1.PolicyRulesWithSubjects{d.rule},
			}})
		}
	}
}
