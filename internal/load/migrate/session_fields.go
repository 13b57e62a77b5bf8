package migrate

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"regexp"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// retiredSessionField matches, in compact JSON, the fields of sessionPersistence that Gateway API 1.7 renamed.
var retiredSessionField = regexp.MustCompile(`("sessionPersistence":\{)"sessionName":"(?:[^"\\]|\\.)*",?|,?"cookieConfig":\{[^{}]*\}`)

// dropRetiredSessionFields makes a route in a saved report equal its manifest, from which these fields are no longer read.
func dropRetiredSessionFields(o *result.Object) {
	var content bytes.Buffer
	isRoute := o.Kind == "HTTPRoute" || o.Kind == "GRPCRoute"
	if !isRoute || json.Compact(&content, o.Content) != nil || !retiredSessionField.Match(content.Bytes()) {
		return
	}
	o.Content = retiredSessionField.ReplaceAll(content.Bytes(), []byte("$1"))
	sum := sha256.Sum256(o.Content)
	o.Digest = hex.EncodeToString(sum[:8])
}
