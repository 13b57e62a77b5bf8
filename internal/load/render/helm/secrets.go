package helm

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// minSecretLength separates credentials from words such as "admin" or "true", which occur in any manifest.
const minSecretLength = 6

// nestedSecret matches a Secret inside another resource, such as a list. A mere reference to a Secret has no data.
var nestedSecret = regexp.MustCompile(`(?s)kind"?: *"?Secret(List)?\b.*[\s{,"](data|stringData)"?:|` +
	`[\s{,"](data|stringData)"?:.*kind"?: *"?Secret\b`)

// removeSecretValues empties the values of the rendered Secrets, and reports whether none of them remains in the output.
// The analysis needs only their keys, unless Flux or Argo CD reads them.
func removeSecretValues(templates []renderedTemplate) (removed bool) {
	var all, secrets []*source.Document
	for _, template := range templates {
		for i := range template.Docs {
			doc := &template.Docs[i]
			switch all = append(all, doc); {
			case doc.Kind == "Secret":
				secrets = append(secrets, doc)
			case doc.Invalid, doc.Kind != "CustomResourceDefinition" && bytes.Contains(doc.Text, []byte("Secret")) && nestedSecret.Match(doc.Text):
				return false
			}
		}
	}
	if slices.ContainsFunc(all, func(d *source.Document) bool { return d.Kind == "HelmRelease" }) && len(secrets) > 0 {
		return false
	}
	var values []string
	for _, doc := range secrets {
		held, ok := emptySecret(doc)
		if !ok {
			return false
		}
		values = append(values, held...)
	}
	return !slices.ContainsFunc(values, func(value string) bool {
		return len(value) >= minSecretLength &&
			slices.ContainsFunc(all, func(d *source.Document) bool { return bytes.Contains(d.Text, []byte(value)) })
	})
}

// emptySecret returns the values that it removed, both encoded and decoded. It fails for a Secret whose values are needed.
func emptySecret(doc *source.Document) (values []string, ok bool) {
	var secret map[string]any
	if doc.Decode(&secret) != nil || bytes.Contains(doc.Text, []byte("argocd.argoproj.io/secret-type")) {
		return nil, false
	}
	for _, field := range []string{"data", "stringData"} {
		data, isMapping := secret[field].(map[string]any)
		if !isMapping && secret[field] != nil {
			return nil, false
		}
		for key, value := range data {
			if strings.Contains(key, "values") {
				return nil, false
			}
			text := fmt.Sprint(value)
			decoded, _ := base64.StdEncoding.DecodeString(text) // stringData is not encoded
			values, data[key] = append(values, text, string(decoded), base64.StdEncoding.EncodeToString([]byte(text))), ""
		}
	}
	text, err := json.Marshal(secret)
	if err == nil {
		doc.Text = text
	}
	return values, err == nil
}
