package settings

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

//go:generate go test . -vet=off -run TestSchemaIsCurrent -update

var update = flag.Bool("update", false, "write the schema instead of comparing it")

const schemaFile = "../../../docs/settings.schema.json"

// schema describes the parser's keys. The descriptions come from the manual's table.
func schema(manual string) any {
	type object = map[string]any
	ref := func(name string) object { return object{"$ref": "#/definitions/" + name} }
	mapping := func(properties object) object {
		return object{"type": "object", "properties": properties, "additionalProperties": false}
	}
	mapOf := func(value object) object { return object{"type": "object", "additionalProperties": value} }
	anyOf := func(choices ...object) object { return object{"anyOf": choices} }
	oneOrMore := func(item object) object { return anyOf(item, object{"type": "array", "items": item}) }

	fields := object{"values": oneOrMore(object{"type": []string{"string", "object"}})}
	for field := range reflect.TypeFor[render.DeclaredRelease]().Fields() {
		if field.IsExported() && field.Type.Kind() == reflect.String {
			fields[strings.ToLower(field.Name)] = ref("value")
		}
	}
	release := mapping(fields)
	release["required"] = []string{"name", "chart"}

	environment := object{}
	top := object{
		"environments": mapOf(anyOf(ref("values"), mapping(environment))),
		"releases":     object{"type": "array", "items": release},
		"remote":       anyOf(ref("values"), mapOf(ref("value"))),
	}
	for _, key := range PathKeys {
		environment[key] = ref("values")
	}
	manual = regexp.MustCompile(`\[(.*?)\]\(.*?\)`).ReplaceAllString(manual, "$1")
	for _, key := range Keys {
		property, ok := top[key].(object)
		if !ok {
			property = ref("values")
		}
		if row := regexp.MustCompile("(?m)^\\|[^|\n]*`" + key + "`[^|\n]*\\| (.*) \\|$").FindStringSubmatch(manual); row != nil {
			property["description"] = row[1]
		}
		if top[key] = property; !slices.Contains([]string{"environments", defaultEnvironmentKey}, key) {
			environment[key] = object{"$ref": "#/properties/" + key}
		}
	}
	root := mapping(top)
	root["$schema"], root["title"] = "http://json-schema.org/draft-07/schema#", FileName
	root["definitions"] = object{
		"value": object{"type": []string{"string", "number", "boolean"}, "minLength": 1}, "values": oneOrMore(ref("value")),
	}
	return root
}

func TestSchemaIsCurrent(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	want, err := json.MarshalIndent(schema(string(manual)), "", "  ")
	if want = append(want, '\n'); err == nil && *update {
		err = os.WriteFile(schemaFile, want, 0o644)
	}
	if have, _ := os.ReadFile(schemaFile); err != nil || !bytes.Equal(have, want) {
		t.Errorf("%s is not current: run 'make generate' (%v)", schemaFile, err)
	}
}

func TestSchemaAgreesWithParser(t *testing.T) {
	compiled := jsonschema.NewCompiler().MustCompile(schemaFile)
	for valid, texts := range map[bool][]string{
		true: {
			"{istio-version: 1.30, fail-on: [lost], remote: {east: dir}}", "environments: {a: dir, b: [x], c: {recursive: true, remote: e=d}}",
			"releases: [{name: a, namespace: b, chart: c, repository: d, version: 1, values: [file, {key: 1}]}]",
		},
		false: {
			"failOn: lost", "filename: dir", "inject:", "inject: ['']", "inject: {a: b}", "environments: [a]", "releases: [{name: a}]",
			"environments: {a: {default-environment: a}}", "releases: [{name: a, chart: c, set: x}]",
		},
	} {
		for _, text := range texts {
			var document any
			if err := yaml.Unmarshal([]byte(text), &document); err != nil {
				t.Fatal(err)
			}
			_, parserErr := Parse(FileName, []byte(text))
			if schemaErr := compiled.Validate(document); (parserErr == nil) != valid || (schemaErr == nil) != valid {
				t.Errorf("%s: want valid=%t\nparser: %v\nschema: %v", text, valid, parserErr, schemaErr)
			}
		}
	}
}
