package source

import (
	"fmt"
	"reflect"
	"testing"

	sigsyaml "sigs.k8s.io/yaml"
)

func TestDecodeEqualsKubernetes(t *testing.T) {
	type resource struct {
		Name   string
		Port   int
		Hosts  []string
		Labels map[string]string
		Spec   any
	}
	for _, text := range []string{
		"", "name: a\nport: 80\nhosts: [b]", "name: 1.10\nhosts: [c, true, 2]", "name: .inf", "port: many", "labels: {1: yes, b: c}\nspec: [1]",
		"name: [", "- a", "name: a\nname: b", "NAME: 0x10\nspec: &s {a: 1}\nlabels: *s",
	} {
		for _, kind := range []reflect.Type{reflect.TypeFor[resource](), reflect.TypeFor[any]()} {
			got, want := reflect.New(kind).Interface(), reflect.New(kind).Interface()
			gotErr := (&Document{Text: []byte(text)}).Decode(got)
			wantErr := sigsyaml.Unmarshal([]byte(text), want)
			if fmt.Sprint(gotErr) != fmt.Sprint(wantErr) || !reflect.DeepEqual(got, want) {
				t.Errorf("%q: got %+v and %v, want %+v and %v", text, got, gotErr, want, wantErr)
			}
		}
	}
}

func TestEqualTextsKeepTheirLocations(t *testing.T) {
	const list = "kind: List\nitems:\n- {kind: Service, metadata: {name: a}}\n- {kind: Service, metadata: {name: b}}\n"
	var got []string
	for _, doc := range append(Split("x.yaml", []byte(list)), Split("y.yaml", []byte("# comment\n"+list))...) {
		got = append(got, fmt.Sprint(doc.Name, " ", doc.Source))
	}
	if want := []string{"a x.yaml:3", "b x.yaml:4", "a y.yaml:4", "b y.yaml:5"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
