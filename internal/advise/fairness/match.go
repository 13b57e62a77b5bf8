package fairness

import (
	"slices"
	"strings"

	flowcontrolv1 "k8s.io/api/flowcontrol/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// request is what the API server sorts by. Without a resource it is for a path.
type request struct {
	verb, group, resource string // the resource with its subresource: "pods/status"
	namespace             string // empty: of the cluster, or of all namespaces
	path                  string
}

// matches follows k8s.io/apiserver pkg/util/flowcontrol/rule.go (0.37.2).
func matches(s *flowcontrolv1.FlowSchemaSpec, who *result.APIUser, r *request) bool {
	return slices.ContainsFunc(s.Rules, func(rule flowcontrolv1.PolicyRulesWithSubjects) bool {
		if !slices.ContainsFunc(rule.Subjects, func(s flowcontrolv1.Subject) bool { return isSubject(&s, who) }) {
			return false
		}
		if r.resource == "" {
			return slices.ContainsFunc(rule.NonResourceRules, func(n flowcontrolv1.NonResourcePolicyRule) bool {
				return has(n.Verbs, r.verb) && slices.ContainsFunc(n.NonResourceURLs, func(url string) bool { return leadsTo(url, r.path) })
			})
		}
		return slices.ContainsFunc(rule.ResourceRules, func(rule flowcontrolv1.ResourcePolicyRule) bool {
			return has(rule.Verbs, r.verb) && has(rule.Resources, r.resource) && has(rule.APIGroups, r.group) &&
				(r.namespace == "" && rule.ClusterScope || r.namespace != "" && has(rule.Namespaces, r.namespace))
		})
	})
}

func isSubject(s *flowcontrolv1.Subject, who *result.APIUser) bool {
	switch {
	case s.Kind == flowcontrolv1.SubjectKindUser && s.User != nil:
		return s.User.Name == "*" || s.User.Name == who.Name
	case s.Kind == flowcontrolv1.SubjectKindGroup && s.Group != nil:
		return s.Group.Name == "*" || slices.Contains(who.Groups, s.Group.Name)
	case s.Kind == flowcontrolv1.SubjectKindServiceAccount && s.ServiceAccount != nil:
		namespace, name, is := accountOf(who.Name)
		return is && s.ServiceAccount.Namespace == namespace && (s.ServiceAccount.Name == "*" || s.ServiceAccount.Name == name)
	}
	return false
}

// accountPrefix begins the user names of service accounts.
const accountPrefix = "system:serviceaccount:"

func accountOf(user string) (namespace, name string, is bool) {
	account, is := strings.CutPrefix(user, accountPrefix)
	namespace, name, found := strings.Cut(account, ":")
	return namespace, name, is && found
}

func has(list []string, value string) bool {
	return slices.Contains(list, value) || len(list) == 1 && list[0] == "*"
}

// leadsTo: a rule's path stands for all below it, with or without a star.
func leadsTo(rule, path string) bool {
	return rule == "*" || rule == path || strings.HasPrefix(path, strings.TrimSuffix(strings.TrimSuffix(rule, "*"), "/")+"/")
}
