package generator

import "testing"

func TestSplitArrays(t *testing.T) {
	const both = "---\n{\"kind\":\"A\"}\n---\n{\"port\":10000000}\n"
	for text, want := range map[string]string{
		` [{"kind": "A"}, {"port": 10000000}]`:            both,
		`[[{"kind": "A"}], null, [], {"port": 10000000}]`: both,
		`[{"kind": "A"}] [{"port": 10000000}]`:            both,
		`[]`:                                              "",
		`[{"kind": "A"}] [{"port"`:                        `[{"kind": "A"}] [{"port"`,
		`{"kind": "A"}`:                                   `{"kind": "A"}`,
	} {
		if got := string(splitArrays([]byte(text))); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
