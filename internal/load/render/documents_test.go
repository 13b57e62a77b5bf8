package render

import (
	"slices"
	"strings"
	"testing"
)

func TestInlineTexts(t *testing.T) {
	for script, want := range map[string][]string{
		"cat <<EOF | kubectl apply -f -\na\nb\nEOF\n":    {"a\nb"},
		"x=$(cat <<-'END'\n\ta\n\tEND\n)\ncat <<B\nb\nB": {"\ta", "b"},
		"cat <<A\ncat <<B\nA\nB\n":                       {"cat <<B"},
		"echo $((1<<n))\ncat <<EOF\na\nEOF\n":            {"a"},
		"cat <<<word\na\nword\n":                         nil,
		"echo 'a\nb' \"c\"\n":                            {"a\nb"},
	} {
		var got []string
		for _, text := range inlineTexts(script) {
			got = append(got, text.body)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q for\n%s", got, want, script)
		}
	}
}

func FuzzScriptDocuments(f *testing.F) {
	f.Add("kubectl apply -f - <<EOF\napiVersion: v1\nkind: Service\nspec: {ports: [1]}\nEOF\necho 'a\n'")
	f.Fuzz(func(t *testing.T, script string) {
		for _, text := range inlineTexts(script) {
			if text.command != "" && !strings.Contains(script, text.command+"\n"+text.body) {
				t.Errorf("the script lacks the here-document %q", text.body)
			}
			documentsIn([]byte(withoutIndentation(text.body)))
		}
	})
}
