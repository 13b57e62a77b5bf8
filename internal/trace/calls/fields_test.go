package calls

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"sigs.k8s.io/yaml"
)

// fieldLists classifies the fields of one message. Each list is separated by spaces.
type fieldLists struct {
	Simulated string `json:"simulated"`
	Harmless  string `json:"harmless"`
	Unknown   string `json:"unknown"`
	Root      bool   `json:"root"`
}

// TestEveryField fails if a field on the path of a request is in no list, or in more than one.
func TestEveryField(t *testing.T) {
	text, err := os.ReadFile("testdata/fields.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var lists map[protoreflect.FullName]fieldLists
	if err := yaml.UnmarshalStrict(text, &lists); err != nil {
		t.Fatal(err)
	}
	visited := map[protoreflect.FullName]bool{}
	var visit func(protoreflect.MessageDescriptor)
	visit = func(m protoreflect.MessageDescriptor) {
		if name := string(m.FullName()); visited[m.FullName()] || !strings.HasPrefix(name, "envoy.") || strings.HasPrefix(name, "envoy.type.") {
			return
		}
		visited[m.FullName()] = true
		own := lists[m.FullName()]
		listed := strings.Fields(own.Simulated + " " + own.Harmless + " " + own.Unknown + " " + uncertainFields[m.FullName()])
		var missing []string
		for i := range m.Fields().Len() {
			field := m.Fields().Get(i)
			name := string(field.Name())
			if at := slices.Index(listed, name); at >= 0 {
				listed = slices.Delete(listed, at, at+1)
			} else {
				missing = append(missing, name)
			}
			if field.IsMap() {
				field = field.MapValue()
			}
			if field.Message() != nil && slices.Contains(strings.Fields(own.Simulated), name) {
				visit(field.Message())
			}
		}
		if len(missing) > 0 {
			t.Errorf("%s: these fields are in no list: %s", m.FullName(), strings.Join(missing, " "))
		}
		if len(listed) > 0 {
			t.Errorf("%s: these fields are listed twice, or do not exist: %s", m.FullName(), strings.Join(listed, " "))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		if known, err := protoregistry.GlobalTypes.FindMessageByName(name); err != nil {
			t.Errorf("%s: %v", name, err)
		} else if lists[name].Root {
			visit(known.Descriptor())
		}
	}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(lists)), slices.Collect(maps.Keys(uncertainFields))) {
		if !visited[name] {
			t.Errorf("no simulated field leads to %s", name)
		}
	}
}

func TestUncertainField(t *testing.T) {
	p := filtered(t, "", "")
	if got := p.Follow(get("a", "/"))[0].Perhaps; len(got) > 0 {
		t.Errorf("an ordinary route depends on %v", got)
	}
	p = filtered(t, "", "\nroute_specifiers: [{name: x}]")
	if got := p.Follow(get("a", "/")); ends(got) != "here" || !slices.Equal(got[0].Perhaps, []string{"Route.route_specifiers"}) {
		t.Errorf("got %s, which depends on %v", ends(got), got[0].Perhaps)
	}
}
