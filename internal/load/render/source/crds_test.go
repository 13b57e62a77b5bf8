package source

import (
	"bytes"
	"testing"
)

const crdWithSchema = `kind: CustomResourceDefinition
spec:
  versions:
  - schema:
      openAPIV3Schema:
        description: |
          Text.

# a comment
        type: object
    served: true
---
kind: ConfigMap
data:
  openAPIV3Schema:
    kept: true
`

func TestDropSchemas(t *testing.T) {
	const want = `kind: CustomResourceDefinition
spec:
  versions:
  - schema:
      openAPIV3Schema: {}
    served: true
---
kind: ConfigMap
data:
  openAPIV3Schema:
    kept: true
`
	if got := string(DropSchemas([]byte(crdWithSchema))); got != want {
		t.Errorf("got:\n%s", got)
	}
}

func FuzzDropSchemas(f *testing.F) {
	f.Add([]byte(crdWithSchema))
	f.Fuzz(func(t *testing.T, text []byte) {
		if got := DropSchemas(text); !bytes.Contains(text, []byte("CustomResourceDefinition")) && !bytes.Equal(got, text) {
			t.Errorf("a text without a CRD became %q", got)
		}
	})
}
