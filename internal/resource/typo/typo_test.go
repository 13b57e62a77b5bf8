package typo

import "testing"

func TestHint(t *testing.T) {
	for typed, want := range map[string]string{"rerouded": "\nDid you mean rerouted?", "rerouted": "", "memory": ""} {
		if got := Hint(typed, []string{"lost", "rerouted"}); got != want {
			t.Errorf("%s: got %q, want %q", typed, got, want)
		}
	}
}
