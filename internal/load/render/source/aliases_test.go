package source

import (
	"slices"
	"testing"

	yaml "go.yaml.in/yaml/v3"
)

func hasAlias(node *yaml.Node) bool {
	return node.Kind == yaml.AliasNode || slices.ContainsFunc(node.Content, hasAlias)
}

func FuzzEveryAliasIsChecked(f *testing.F) {
	for _, text := range []string{
		"a: &a 1\nb: *a", "[&x-1 a,*x-1]", "{a: &é 1, b: *é}", "- &a.b 1\n- *a.b", "- &.a 1\n- *.a", "- a&&b\n- &c\n  d: 1\n- '*'\n- *c\n",
		"&k a: 1\nb: {*k : 2}", "a: &m {b: 1}\r\nc:\r\n  <<: *m\r\n",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var root yaml.Node
		if yaml.Unmarshal(text, &root) == nil && hasAlias(&root) && !mayHaveAlias(text) {
			t.Errorf("the alias in %q is not checked", text)
		}
	})
}

func TestCommandsAndURLsAreNoAliases(t *testing.T) {
	if text := "run: make && rm -f *.o\nurl: http://a/?b=1&c=2\nhosts: ['*']\n"; mayHaveAlias([]byte(text)) {
		t.Errorf("%q needs no parsing", text)
	}
}
