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

func TestCanonicalTemplate(t *testing.T) {
	const template = "apiVersion: networking.istio.io/v1beta1\nkind: Sidecar\nmetadata:\n  name: {{ .Values.name | quote }}\n" +
		"spec:\n  workloadSelector:\n    labels:\n      app: \"a b\"\n"
	for _, edit := range []struct {
		old, replacement string
		matters          bool
	}{
		{"v1beta1", "v1", false},
		{"{{ .Values.name | quote }}", "{{ .Values.name|quote }}", false},
		{"spec:", "  labels:\n    team: {{ .Values.team }}\n    {{- include \"app.labels\" . | nindent 4 }}\nspec:", false},
		{"spec:", "  labels:\n    istio.io/rev: a\nspec:", true},
		{"spec:", "  labels:\n    {{- toYaml .Values.labels | nindent 4 }}\nspec:", true},
		{"spec:", "  labels:\n    team: a\n  namespace: b\nspec:", true},
		{"a b", "a  b", true},
		{"app:", "name:", true},
	} {
		edited := strings.Replace(template, edit.old, edit.replacement, 1)
		if differs := canonicalTemplate(edited) != canonicalTemplate(template); differs != edit.matters {
			t.Errorf("replacing %q with %q: differs is %t", edit.old, edit.replacement, differs)
		}
	}
}

func FuzzEditedKinds(f *testing.F) {
	f.Add("-n {{ .Release.Namespace }} job/a vs/b --wait]")
	f.Fuzz(func(t *testing.T, arguments string) {
		if kinds := editedKinds("vs/web " + arguments); len(kinds) == 0 || kinds[0] != "vs" {
			t.Errorf("got %q", kinds)
		}
	})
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
