package kustomize

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/download"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// withheldPrefix starts the text that replaces a response. The text is no resource or patch, but is valid in a generator.
const withheldPrefix = "RESPONSE_IS_NOT_A_MANIFEST_"

// responseFilter gives Kustomize only the responses that are manifests, patches or Kustomize configuration. Kustomize would quote
// any other response in an error, or copy it to a ConfigMap, and a URL can name an internal service that returns credentials.
type responseFilter struct {
	next http.RoundTripper

	mu       sync.Mutex
	withheld map[string]string // from the replacement text to the URL
}

// RoundTrip implements http.RoundTripper.
func (f *responseFilter) RoundTrip(request *http.Request) (*http.Response, error) {
	reply, err := f.next.RoundTrip(request)
	if err != nil || reply.StatusCode/100 != 2 { // Kustomize reads only successful responses
		return reply, download.WithoutResponse(err)
	}
	body, err := io.ReadAll(reply.Body) // the sandbox limits the memory
	_ = reply.Body.Close()              // only read
	if err != nil {
		return nil, download.WithoutResponse(err)
	}
	if !isKustomizeInput(body) {
		body = f.withhold(request)
	}
	reply.Body = io.NopCloser(bytes.NewReader(body))
	reply.ContentLength = int64(len(body))
	return reply, nil
}

func (f *responseFilter) withhold(request *http.Request) []byte {
	for request.Response != nil { // the target of a redirect can contain an access token
		request = request.Response.Request
	}
	text := withheldPrefix + source.Digest(request.URL.String())
	f.mu.Lock()
	defer f.mu.Unlock()
	f.withheld[text] = request.URL.String()
	return []byte(text + "\n")
}

// describe names the URLs of the replacement texts in a result. The web page of a remote base is withheld too, but appears in none.
func (f *responseFilter) describe(out *response) {
	for text, url := range f.withheld {
		out.Failure = strings.ReplaceAll(out.Failure, text, "(the response of "+url+" is not a manifest)")
		if slices.ContainsFunc(out.Resources, func(r builtResource) bool { return strings.Contains(r.Text, text) }) {
			out.Withheld = append(out.Withheld, url)
		}
	}
	slices.Sort(out.Withheld)
}

// configurationKeys are the top-level keys of the files for "configurations" (api/internal/plugins/builtinconfig).
var configurationKeys = []string{
	"namePrefix", "nameSuffix", "namespace", "commonLabels", "labels", "templateLabels", "commonAnnotations", "nameReference",
	"varReference", "images", "replicas",
}

func isKustomizeInput(body []byte) bool {
	text, err := userfile.Decode(body)
	return err == nil && !slices.ContainsFunc(source.Cut("", text), func(doc source.Document) bool {
		var root yaml.Node
		return yaml.Unmarshal(doc.Text, &root) != nil || len(root.Content) > 0 && !isKnownDocument(root.Content[0])
	})
}

func isKnownDocument(node *yaml.Node) bool {
	if node.Kind == yaml.SequenceNode {
		return !slices.ContainsFunc(node.Content, func(item *yaml.Node) bool { return !isKnownDocument(item) })
	}
	if node.Kind != yaml.MappingNode {
		return node.Tag == "!!null"
	}
	values := map[string]*yaml.Node{}
	isConfiguration := true
	for pair := range slices.Chunk(node.Content, 2) {
		values[pair[0].Value] = pair[1]
		isConfiguration = isConfiguration && slices.Contains(configurationKeys, pair[0].Value) && pair[1].Kind == yaml.SequenceNode
	}
	has := func(key string) bool { return values[key] != nil }
	isResource := has("kind") && (has("apiVersion") || has("metadata"))
	isPatchOperation := has("op") && has("path")
	isReplacement := (has("source") || has("sourceValue")) && has("targets")
	isSchema := has("definitions")
	return isResource || isPatchOperation || isReplacement || isSchema || isConfiguration
}
