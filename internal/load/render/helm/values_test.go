package helm

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestReleasesDoNotShareParsedValues(t *testing.T) {
	const text = "service: {port: 80}\n"
	var edited, other Values
	if err := edited.MergeText(result.Source{}, []byte(text)); err != nil {
		t.Fatal(err)
	}
	if err := edited.Set(Parameter{Name: "service.port", Value: "90"}); err != nil {
		t.Fatal(err)
	}
	if err := other.MergeText(result.Source{}, []byte(text)); err != nil {
		t.Fatal(err)
	}
	if got := other.Merged["service"].(map[string]any)["port"]; got != 80.0 {
		t.Errorf("got port %v, want 80", got)
	}
}

func TestEqualInvalidValuesNameTheirOwnFile(t *testing.T) {
	for _, text := range []string{"a: [", "a: " + strings.Repeat("[", 2000) + strings.Repeat("]", 2000)} {
		for _, file := range []string{"first.yaml", "second.yaml"} {
			err := new(Values).MergeText(result.Source{File: file}, []byte(text))
			if err == nil || !strings.HasPrefix(err.Error(), file) {
				t.Errorf("%s: got %v", file, err)
			}
		}
	}
}
