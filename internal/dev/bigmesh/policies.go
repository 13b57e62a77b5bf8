package bigmesh

import (
	security "istio.io/api/security/v1beta1"
	selector "istio.io/api/type/v1beta1"
	securityv1 "istio.io/client-go/pkg/apis/security/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// policy protects one service. Its own namespace can send anything, and two other workloads can use its API.
func (m *mesh) policy(i int) {
	service := i * m.Services / m.Policies
	principal := func(offset int) string {
		client := (service + m.Services - offset%m.Services) % m.Services
		return "cluster.local/ns/" + m.home(client) + "/sa/" + serviceName(client)
	}
	m.add(&securityv1.AuthorizationPolicy{
		TypeMeta:   metav1.TypeMeta{APIVersion: "security.istio.io/v1", Kind: "AuthorizationPolicy"},
		ObjectMeta: metaOf(m.home(service), serviceName(service), nil),
		Spec: security.AuthorizationPolicy{
			Selector: &selector.WorkloadSelector{MatchLabels: map[string]string{"app": serviceName(service)}},
			Rules: []*security.Rule{
				{From: []*security.Rule_From{{Source: &security.Source{Namespaces: []string{m.home(service)}}}}},
				{
					From: []*security.Rule_From{{Source: &security.Source{Principals: []string{principal(1), principal(8)}}}},
					To:   []*security.Rule_To{{Operation: &security.Operation{Methods: []string{"GET", "POST"}, Paths: []string{"/api/*", "/status"}}}},
				},
			},
		},
	})
}
