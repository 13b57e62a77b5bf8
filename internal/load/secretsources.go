package load

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// secretKind describes where the resources of a kind name their Secrets. In a path, a list stands for each of its items.
type secretKind struct {
	names        string // paths, separated by spaces; the first one that is set applies
	anyNamespace bool
	annotated    bool // cert-manager creates the Secrets only if an annotation requests it
}

var secretKinds = map[string]secretKind{
	"Secret":                             {names: "metadata.name"},
	"Certificate.cert-manager.io":        {names: "spec.secretName"},
	"Certificate.cert.gardener.cloud":    {names: "spec.secretRef.name spec.secretName", anyNamespace: true},
	"SealedSecret.bitnami.com":           {names: "metadata.name"},
	"ExternalSecret.external-secrets.io": {names: "spec.target.name metadata.name"},
	"ClusterExternalSecret.external-secrets.io": {
		names: "spec.externalSecretSpec.target.name spec.externalSecretName metadata.name", anyNamespace: true,
	},
	"SecretProviderClass.secrets-store.csi.x-k8s.io": {names: "spec.secretObjects.secretName"},
	"VaultStaticSecret.secrets.hashicorp.com":        {names: "spec.destination.name"},
	"VaultPKISecret.secrets.hashicorp.com":           {names: "spec.destination.name"},
	"AzureKeyVaultSecret.spv.no":                     {names: "spec.output.secret.name"},
	"OnePasswordItem.onepassword.com":                {names: "metadata.name"},
	"SopsSecret.isindir.github.com":                  {names: "spec.secretTemplates.name"},
	"ClusterSecret.clustersecret.io":                 {names: "metadata.name", anyNamespace: true},
	"Bundle.trust.cert-manager.io":                   {names: "metadata.name", anyNamespace: true},
	"ClusterPolicy.kyverno.io":                       {names: "spec.rules.generate.name", anyNamespace: true},
	"Ingress.networking.k8s.io":                      {names: "spec.tls.secretName", annotated: true},
	"Gateway." + gatewayAPI:                          {names: "spec.listeners.tls.certificateRefs.name", annotated: true},
	"ListenerSet." + gatewayAPI:                      {names: "spec.listeners.tls.certificateRefs.name", annotated: true},
}

var (
	issuerAnnotation = regexp.MustCompile(`^(cert-manager\.io/(cluster-)?issuer|kubernetes\.io/tls-acme)$`)
	// copyAnnotation matches the annotations with which Reflector, kubernetes-replicator and Config Syncer push a Secret.
	copyAnnotation = regexp.MustCompile(`/(reflection-auto-enabled|replicate-to(-matching)?)$|^kubed\.appscode\.com/sync$`)
	// certificateKey matches the keys that istiod reads (Istio pilot/pkg/credentials/kube/secrets.go).
	certificateKey = regexp.MustCompile(`^(tls\.crt|cert|ca\.crt|cacert)$`)
)

const (
	secretDataPaths       = "data stringData spec.encryptedData spec.template.data"
	secretAnnotationPaths = "metadata.annotations spec.secretTemplate.annotations spec.template.metadata.annotations " +
		"spec.target.template.metadata.annotations"
)

func isSecretSource(gk groupKind) bool { return secretKinds[kindName(gk)].names != "" }

// addSecretSources records the Secrets that a resource provides, unless their keys show that they contain no certificate.
func (out *parsed) addSecretSources(it item, h head) {
	if !isSecretSource(h.groupKind()) {
		return
	}
	var object any
	raw, p := it.json(nil)
	if p != nil || json.Unmarshal(raw, &object) != nil { // it cannot be applied, so it provides nothing
		return
	}
	ref := result.Ref{Kind: kindName(h.groupKind()), Namespace: cmp.Or(h.namespace, out.namespace), Name: h.name, Source: out.source(it.line)}
	spec, annotations, keys := secretKinds[ref.Kind], keysAt(object, secretAnnotationPaths), keysAt(object, secretDataPaths)
	if spec.annotated && !slices.ContainsFunc(annotations, issuerAnnotation.MatchString) {
		return
	}
	if len(keys) > 0 && !slices.ContainsFunc(keys, certificateKey.MatchString) {
		return
	}
	// A chart that no release refers to is also rendered for the default namespace.
	isGuessed := ref.Namespace == metav1.NamespaceDefault && (h.namespace == "" || out.at != nil)
	isCopied := spec.anyNamespace || slices.ContainsFunc(annotations, copyAnnotation.MatchString)
	for _, name := range stringsAt(object, spec.names) {
		out.secretSources = append(out.secretSources, snapshot.SecretSource{
			Object: ref, Secret: name, AnyNamespace: isGuessed || isCopied,
			DNSNames: append(stringsAt(object, "spec.dnsNames"), stringsAt(object, "spec.commonName")...),
		})
	}
}

// stringsAt returns the strings at the first path that has any.
func stringsAt(object any, paths string) (texts []string) {
	for path := range strings.FieldsSeq(paths) {
		for _, value := range valuesAt(object, path) {
			if text, _ := value.(string); text != "" {
				texts = append(texts, text)
			}
		}
		if len(texts) > 0 {
			break
		}
	}
	return texts
}

// keysAt returns the keys of the mappings at all paths, in no particular order.
func keysAt(object any, paths string) (keys []string) {
	for path := range strings.FieldsSeq(paths) {
		for _, value := range valuesAt(object, path) {
			fields, _ := value.(map[string]any)
			for key := range fields {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

func valuesAt(value any, path string) (values []any) {
	if items, isList := value.([]any); isList {
		for _, item := range items {
			values = append(values, valuesAt(item, path)...)
		}
		return values
	}
	if path == "" {
		return []any{value}
	}
	key, rest, _ := strings.Cut(path, ".")
	fields, _ := value.(map[string]any)
	return valuesAt(fields[key], rest)
}
