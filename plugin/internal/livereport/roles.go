package livereport

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

const (
	roleName       = "mesh-audit"
	configMapsRole = roleName + "-configmaps"
	proxyLogsRole  = roleName + "-proxy-logs"
)

const configMapsComment = `#
# Optional: %[1]s lets suggest, diff and lint find the hosts that only a ConfigMap names,
# so that a Sidecar does not cut off a rare request. mesh-audit keeps only hosts, ports and keys,
# but the role grants access to every value in every ConfigMap. To allow that, run:
#     kubectl create clusterrolebinding %[1]s --clusterrole=%[1]s --user=USER
`

const proxyLogsComment = `#
# Optional: %[1]s lets suggest --proxy-logs find the hosts that only access logs name,
# so that the daily check can name a missing host. mesh-audit reads only the istio-proxy container,
# but the role grants access to the logs of every container. To allow that, run:
#     kubectl create clusterrolebinding %[1]s --clusterrole=%[1]s --user=USER
`

var proxyLogsRules = []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"pods/log"}, Verbs: []string{"get"}}}

// Roles writes the ClusterRoles, and a Role for each namespace of istiod and of Prometheus, after a comment on how to bind them.
func Roles(w io.Writer, p *load.Permissions, prometheus map[string][]rbacv1.PolicyRule) error {
	var text strings.Builder
	text.WriteString("# Read-only permissions for mesh-audit. Apply this file, and then bind the roles:\n")
	fmt.Fprintf(&text, "#   kubectl create clusterrolebinding %[1]s --clusterrole=%[1]s --user=USER\n", roleName)
	typeOf := func(kind string) metav1.TypeMeta {
		return metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: kind}
	}
	roles := []any{rbacv1.ClusterRole{TypeMeta: typeOf("ClusterRole"), ObjectMeta: metav1.ObjectMeta{Name: roleName}, Rules: p.Cluster}}
	addRoles := func(name string, rules map[string][]rbacv1.PolicyRule) {
		for _, namespace := range slices.Sorted(maps.Keys(rules)) {
			fmt.Fprintf(&text, "#   kubectl -n %s create rolebinding %s --role=%[2]s --user=USER\n", textui.Clean(shell.Quote(namespace)), name)
			roles = append(roles, rbacv1.Role{
				TypeMeta: typeOf("Role"), ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace}, Rules: rules[namespace],
			})
		}
	}
	addRoles(roleName, p.Namespaces)
	addRoles(roleName+"-prometheus", prometheus)
	if prometheus == nil {
		text.WriteString("# To include access to Prometheus, run: kubectl mesh-audit rbac --prometheus auto\n")
	}
	fmt.Fprintf(&text, configMapsComment, configMapsRole)
	fmt.Fprintf(&text, proxyLogsComment, proxyLogsRole)
	optional := func(name string, rules []rbacv1.PolicyRule) any {
		return rbacv1.ClusterRole{TypeMeta: typeOf("ClusterRole"), ObjectMeta: metav1.ObjectMeta{Name: name}, Rules: rules}
	}
	roles = slices.Insert(roles, 1, optional(configMapsRole, p.ConfigMaps), optional(proxyLogsRole, proxyLogsRules))
	for i, role := range roles {
		document, err := yaml.Marshal(role)
		if err != nil {
			return err
		}
		if i > 0 {
			text.WriteString("---\n")
		}
		text.Write(document)
	}
	_, err := io.WriteString(w, text.String())
	return err
}
