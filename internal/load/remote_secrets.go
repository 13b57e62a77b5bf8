package load

import (
	"bytes"
	"cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// remoteSecretLabel marks the Secrets from which istiod gets the credentials of other clusters.
const remoteSecretLabel = "istio/multiCluster"

// findRemoteSecrets adds a gap for each remote secret in a document, and for each SealedSecret or ExternalSecret that creates one.
// It decodes only labels. See Snapshot.RemoteSecrets.
func (out *parsed) findRemoteSecrets(d document) {
	if !bytes.Contains(d.text, []byte(remoteSecretLabel)) {
		return
	}
	type labeled struct {
		Metadata struct{ Labels map[string]string }
	}
	for _, doc := range source.Split("", d.text) {
		var secret struct {
			labeled
			Spec struct {
				Template labeled
				Target   struct{ Template labeled }
			}
		}
		if doc.Decode(&secret) != nil {
			continue
		}
		byKind := map[string]labeled{
			"Secret": secret.labeled, "SealedSecret": secret.Spec.Template, "ExternalSecret": secret.Spec.Target.Template,
		}
		if byKind[doc.Kind].Metadata.Labels[remoteSecretLabel] == "true" {
			ref := doc.Ref()
			ref.Namespace, ref.Source = cmp.Or(ref.Namespace, out.namespace), out.source(d.line+max(doc.Source.Line, 1)-1)
			out.gaps = append(out.gaps, result.Gap{Kind: result.Assumed, Object: ref,
				Text: "this remote secret is assumed to give istiod access to another cluster. mesh-audit does not read the secret's contents"})
		}
	}
}
