package prometheus

import (
	"context"
	"fmt"

	rbacv1 "k8s.io/api/rbac/v1"
)

// RequiredRules returns the narrowest RBAC rules with which Connect reaches the target, by namespace. A URL needs none.
// The rules omit listing Services and pods, which reading a mesh requires too.
func RequiredRules(ctx context.Context, o Options) (map[string][]rbacv1.PolicyRule, error) {
	rules := map[string][]rbacv1.PolicyRule{}
	if o.Target.url != nil {
		return rules, nil
	}
	k, err := newCluster(&o)
	if err != nil {
		return nil, err
	}
	endpoints, err := k.targets(ctx)
	if err != nil {
		return nil, err
	}
	for _, e := range endpoints {
		if e.mixesData() {
			continue
		}
		namespace := e.service.Namespace
		if !k.HTTP.needsOwnConnection() {
			rules[namespace] = append(rules[namespace], coreRule("get", "services/proxy", e.proxyName()))
			rules[namespace] = append(rules[namespace], replicaRules(e)...)
		}
		if len(e.pods) > 0 && k.needsPortForward(ctx, e) {
			var pods []string
			for i := range e.pods {
				pods = append(pods, e.pods[i].Name)
			}
			rules[namespace] = append(rules[namespace], coreRule("create", "pods/portforward", pods...))
			k.Notef("note: %s needs port forwarding, so the Role names its pods. Print the Role again when their names change.", e)
		}
	}
	if len(rules) == 0 {
		return nil, fmt.Errorf("%s has no ready pod, or its pods are different shards. Specify another Service", endpoints[0])
	}
	return rules, nil
}

// replicaRules allow querying each replica, if there are several.
func replicaRules(e *endpoint) []rbacv1.PolicyRule {
	var names []string
	for _, pod := range e.replicas() {
		names = append(names, e.podProxyName(&pod))
	}
	if len(names) < 2 {
		return nil
	}
	return []rbacv1.PolicyRule{coreRule("get", "pods/proxy", names...)}
}

func coreRule(verb, resource string, names ...string) rbacv1.PolicyRule {
	return rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{resource}, ResourceNames: names, Verbs: []string{verb}}
}

// needsPortForward tries the Service proxy. If the user may not use that proxy yet, it is assumed to work.
func (k *cluster) needsPortForward(ctx context.Context, e *endpoint) bool {
	if k.HTTP.needsOwnConnection() {
		return true
	}
	c, err := k.throughProxy(ctx, e)
	if err == nil {
		c.Close()
	}
	return err != nil && failureOf(err) != forbidden
}

// advice returns the likely remedy when neither way reaches a Service.
func (k *cluster) advice(e *endpoint, proxyErr, forwardErr error) string {
	command := "kubectl mesh-audit rbac --prometheus auto"
	if k.Target.service != "" {
		command = "kubectl mesh-audit rbac --prometheus " + e.String()
	}
	if k.HTTP.needsOwnConnection() {
		command += " --prometheus-config FILE"
	}
	switch {
	case e.hasOpenShiftCertificate() && !k.HTTP.needsOwnConnection():
		return "OpenShift requires TLS and a token. Specify the URL of the route thanos-querier in openshift-monitoring, " +
			"and a token with the role cluster-monitoring-view in --prometheus-config"
	case failureOf(proxyErr) == forbidden:
		return fmt.Sprintf("You need get on services/proxy in namespace %s. To print the narrowest role, run: %s", e.service.Namespace, command)
	case failureOf(forwardErr) == forbidden:
		return "If the Service proxy cannot reach the server, you need create on pods/portforward. To print the narrowest role, run: " + command
	}
	return "If the server requires TLS or a token, specify --prometheus " + e.String() + " or its URL, and --prometheus-config"
}
