package helm

import (
	"bytes"
	"encoding/json"
	"errors"
	"path"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"helm.sh/helm/v4/pkg/chart/common"
	chartv2 "helm.sh/helm/v4/pkg/chart/v2"
)

// MayHaveSchema is true if the chart has a schema, or an archive that might contain one.
func (c *Chart) MayHaveSchema() bool {
	for name := range c.Files {
		if path.Base(name) == SchemaFile || path.Ext(name) == ".tgz" {
			return true
		}
	}
	return len(c.Files) == 0
}

// schemaErrors counts the violations of a chart's schema and those of its dependencies. Unlike Helm, it reads no other file or URL.
func schemaErrors(chart *chartv2.Chart, values common.Values) (count int) {
	if invalid, isInvalid := errors.AsType[*jsonschema.ValidationError](validate(chart.Schema, values)); isInvalid {
		count = violations(invalid)
	}
	for _, subchart := range chart.Dependencies() {
		own, _ := values.Table(subchart.Name()) // empty if the dependency has no values
		count += schemaErrors(subchart, own)
	}
	return count
}

// validate also returns an error for a missing or invalid schema.
func validate(text []byte, values common.Values) error {
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return err
	}
	dropExternalReferences(document)
	const location = "file:///" + SchemaFile
	compiler := jsonschema.NewCompiler()
	compiler.UseLoader(jsonschema.SchemeURLLoader{})
	if err := compiler.AddResource(location, document); err != nil {
		return err
	}
	schema, err := compiler.Compile(location)
	if err != nil {
		return err
	}
	encoded, _ := json.Marshal(values) // they were decoded from YAML
	instance, _ := jsonschema.UnmarshalJSON(bytes.NewReader(encoded))
	return schema.Validate(instance)
}

// dropExternalReferences makes the parts of a schema that are in other documents accept any value.
func dropExternalReferences(schema any) {
	switch schema := schema.(type) {
	case map[string]any:
		if target, isReference := schema["$ref"].(string); isReference && !strings.HasPrefix(target, "#") {
			delete(schema, "$ref")
		}
		for _, inner := range schema {
			dropExternalReferences(inner)
		}
	case []any:
		for _, inner := range schema {
			dropExternalReferences(inner)
		}
	}
}

func violations(err *jsonschema.ValidationError) (count int) {
	for _, cause := range err.Causes {
		count += violations(cause)
	}
	return max(count, 1)
}
