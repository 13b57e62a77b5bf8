package render

import (
	"fmt"
	"testing"
)

// portFiles each set app.port to 80.
var portFiles = map[string]string{
	"vars.yaml":       "app: {port: 80}\r\ndb: {port: 5432}\r\n",
	"values.json":     `{"prod": {"app": {"port": 80}}}`,
	"env.json":        `{"\u0061pp": {"port": 80}}`,
	"group_vars/all":  "app:\n  port: 80\nkey: !vault abc\n",
	"play.yml":        "- app: {port: 1}\n  vars: {app: {port: 80}}",
	"prod.toml":       "[db]\nport = 5432\n[app]\nport = 80 # HTTP\n",
	"prod.properties": "# app.port=1\napp.port = \"80\"\r\n",
	"Makefile":        "all:\n\tytt -v 'app.port=80' -f .\n",
}

func TestBindings(t *testing.T) {
	for name, text := range portFiles {
		x := &bindingIndex{byName: map[string][]binding{}}
		x.addFile(binding{place: name}, text, false)
		if found := x.of("app.port"); len(found) != 1 || fmt.Sprint(found[0].content) != "80" {
			t.Errorf("%s: got %v, want one binding to 80", name, found)
		}
	}
}

func FuzzBindings(f *testing.F) {
	for name, text := range portFiles {
		f.Add(name, text, "kind: Service\nport: {{ app.port | int }}")
	}
	f.Fuzz(func(t *testing.T, name, text, template string) {
		var inputs templateInputs
		inputs.addTemplate([]byte(template))
		x := &bindingIndex{byName: map[string][]binding{}, byTemplate: map[string][]binding{"a.j2": nil}}
		x.addFile(binding{file: name, place: name}, text, true)
		for _, variable := range inputs.variables {
			for _, b := range x.of(variable) {
				if b.significant() != nil && b.file != name {
					t.Errorf("%s is attributed to %q, want %q", variable, b.file, name)
				}
			}
		}
	})
}
