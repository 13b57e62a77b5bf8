package hidden_test

import (
	"encoding/json"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/shared/hidden"
)

type hiddenSettings = hidden.Field[struct{ Retries int }]

type settings struct {
	hiddenSettings

	Name string
}

func TestFieldIsCopiedAndCompared(t *testing.T) {
	var original settings
	hidden.Of(&original).Retries = 3
	copied := original
	if copied != original || hidden.Of(&copied).Retries != 3 {
		t.Errorf("the copy is %+v, want %+v", copied, original)
	}
	hidden.Of(&copied).Retries = 4
	if copied == original || hidden.Of(&original).Retries != 3 {
		t.Errorf("after editing the copy, it is %+v and the original is %+v", copied, original)
	}
}

func TestFieldIsNotEncoded(t *testing.T) {
	s := settings{Name: "a"}
	hidden.Of(&s).Retries = 3
	text, err := json.Marshal(s)
	if err != nil || string(text) != `{"Name":"a"}` {
		t.Errorf("got %s, %v", text, err)
	}
}
