package load_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// TestDiscoveredDocuments checks how a file in a directory is classified. A broken manifest must never be skipped.
func TestDiscoveredDocuments(t *testing.T) {
	const (
		version = "apiVersion: security.istio.io/v1\n"
		kind    = "kind: AuthorizationPolicy\n"
		policy  = version + kind + "metadata: {name: deny, namespace: shop}\n"
		asJSON  = `{"apiVersion": "security.istio.io/v1", "kind": "AuthorizationPolicy", "metadata": {"name": "deny", "namespace": "shop"}`
	)
	for want, documents := range map[string][]string{
		"read": {
			asJSON + ",}",
			asJSON + "} # comment",
			"a: b\n---# Source: chart\n" + policy,
			version + policy,
			version + kind + "metadata: {name: deny, namespace: other, namespace: shop}",
			version + kind + "metadata: {<<: {namespace: shop}, name: deny}",
			version + kind + "metadata: {generateName: deny-, namespace: shop}",
			policy + "spec: {selector: {matchLabels: {app: a, version: null}}}",
			policy + "---\napiVersion: v1\nkind: List\nitems:\n",
		},
		"invalid": {
			asJSON,
			"[" + asJSON + "}]",
			asJSON + "}\n" + asJSON + ",}",
			strings.TrimPrefix(policy, version),
			strings.Replace(policy, kind, "", 1),
			strings.ToUpper(policy),
			"  " + strings.ReplaceAll(policy, "\n", "\n  ") + "spec: [",
			" " + policy,
			"<<<<<<< HEAD\n" + policy,
			"# appended as UTF-16\n" + strings.Join(strings.Split(policy, ""), "\x00"),
			version + kind + "metadata: {name: deny, annotations: {vault: '{{ .secret }}'}}\nspec: {action: NO}",
		},
		"template": {
			policy + "spec: {action: {{ .Values.action }}}",
			policy + "spec:\n  action: ${ACTION}",
			"{{- if .Values.deny }}\n" + policy + "{{- end }}",
		},
		"unrelated": {
			"kind: PackageConfig\nmetadata: {name: shop}",
			"kind: Deployment\nreplicaCount: 2",
			"apiVersion: v2\nname: chart",
			"extraObjects: [" + asJSON + "}]",
			"- op: remove\n  path: /spec",
			`{"compilerOptions": { // comment`,
		},
	} {
		for _, text := range documents {
			r, err := load.Files(t.Context(), load.Options{Filenames: []string{"dir"}, Tree: fstest.MapFS{"dir/f.yaml": {Data: []byte(text)}}})
			if err != nil {
				t.Fatal(err)
			}
			got := "unrelated"
			switch policies := r.Snapshot().AuthorizationPolicies; {
			case result.LeftOut(r.Diagnostics):
				got = "invalid"
			case len(r.Templates()) > 0:
				got = "template"
			case len(policies) == 1 && policies[0].Namespace == "shop":
				got = "read"
			}
			if got != want {
				t.Errorf("%q is %s, want %s: %v", text, got, want, r.Diagnostics)
			}
		}
	}
}
