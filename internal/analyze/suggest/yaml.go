package suggest

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	networking "istio.io/api/networking/v1alpha3"
	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
	"github.com/mesh-audit/mesh-audit/internal/shared/yamledit"
)

const (
	observedHeader = GeneratedPrefix + " from observed traffic.\n"
	declaredHeader = GeneratedPrefix + " --declared-only, WITHOUT traffic data.\n" +
		"# Add every other host that the workloads use before you apply this file.\n"
)

// WriteYAML writes the proposed Sidecars in an order that is safe to apply. The output has no
// counts or sizes, so it changes only when the evidence does.
func (r *Report) WriteYAML(w io.Writer) error {
	documents, err := r.documents()
	if err == nil {
		_, err = io.WriteString(w, r.header()+joinDocuments(documents))
	}
	return err
}

func (r *Report) header() string {
	if r.Traffic == nil {
		return declaredHeader
	}
	return observedHeader
}

// documents returns the manifests of the proposals by applyOrder.
func (r *Report) documents() (map[string]string, error) {
	documents := map[string]string{}
	for i := range r.Proposals {
		p := &r.Proposals[i]
		text, err := p.YAML()
		if err != nil {
			return nil, err
		}
		documents[applyOrder(p.Object.Namespace, p.Object.Name, p.sidecar.Spec)] = text
	}
	return documents, nil
}

// applyOrder returns a sort key. A workload Sidecar must exist before its namespace's Sidecar drops the workload's hosts.
func applyOrder(namespace, name string, spec *networking.Sidecar) string {
	return fmt.Sprintf("%s %t %s", namespace, spec.GetWorkloadSelector() == nil, name)
}

func joinDocuments(documents map[string]string) string {
	var sorted []string
	for _, key := range sortedKeys(documents) {
		sorted = append(sorted, documents[key])
	}
	return strings.Join(sorted, "---\n")
}

// YAML returns the Sidecar's manifest, with the evidence for each host as a comment.
func (p *Proposal) YAML() (string, error) {
	type metadata struct {
		Name        string            `json:"name"`
		Namespace   string            `json:"namespace"`
		Labels      map[string]string `json:"labels,omitempty"`
		Annotations map[string]string `json:"annotations,omitempty"`
	}
	s := &p.sidecar
	// Kubernetes' encoder quotes values such as "yes" that kubectl would read as booleans.
	plain, err := kyaml.Marshal(map[string]any{
		"apiVersion": "networking.istio.io/v1", "kind": "Sidecar",
		"metadata": metadata{s.Name, s.Namespace, s.Labels, s.Annotations}, "spec": s.Spec,
	})
	if err != nil {
		return "", err
	}
	var document yaml.Node
	if err := yaml.Unmarshal(plain, &document); err != nil {
		return "", err
	}
	root, hosts := document.Content[0], p.Hosts
	for _, listener := range yamledit.Field(yamledit.Field(root, "spec"), "egress").Content {
		for _, host := range yamledit.Field(listener, "hosts").Content {
			host.LineComment, hosts = textui.Clean(hosts[0].Evidence), hosts[1:]
		}
	}
	// REGISTRY_ONLY is the enum's zero value, which protobuf omits. Reviewers need to see it.
	if policy := s.Spec.GetOutboundTrafficPolicy(); policy != nil && policy.GetMode() == 0 {
		node := yamledit.Field(yamledit.Field(root, "spec"), "outboundTrafficPolicy")
		node.Style = 0
		for _, text := range []string{"mode", policy.GetMode().String()} {
			node.Content = append(node.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: text})
		}
	}
	root.HeadComment = strings.TrimSuffix(silenceComment(p.Silent), "\n")
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	if err := encoder.Encode(root); err != nil {
		return "", err
	}
	err = encoder.Close()
	return out.String(), err
}
