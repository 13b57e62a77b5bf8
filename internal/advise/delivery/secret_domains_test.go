package delivery

import (
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
)

func TestRedactMatchesLabels(t *testing.T) {
	secrets := Secrets{domains: sets.New("corp.example")}
	secrets.add("corp.example", "ZONE")
	secrets.add("tenant7", "TENANT")
	for text, want := range map[string]string{
		"corp.example":                        "${ZONE}",
		"*/a.corp.example:443 b.corp.example": "*/a.${ZONE}:443 b.${ZONE}",
		"notcorp.example not-corp.example":    "notcorp.example not-corp.example",
		"corp.examples corp.example.":         "corp.examples ${ZONE}.",
		"\x1b[1mcorp.example":                 "\x1b[1m${ZONE}",
		`\ncorp.example %2Fcorp.example`:      `\n${ZONE} %2F${ZONE}`,
		"corp.example-7c5d9":                  "${ZONE}-7c5d9",
		"mytenant7.example":                   "my${TENANT}.example",
	} {
		if got := secrets.Redact(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
