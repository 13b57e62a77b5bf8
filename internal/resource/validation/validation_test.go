package validation_test

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	securityv1 "istio.io/client-go/pkg/apis/security/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/resource/validation"
)

// rows maps a YAML fragment to its rejected fields, which are separated by spaces and relative to the section under test.
// The rules are those of Istio's pkg/config/validation and of the Gateway API's CRDs.
type rows map[string]string

const (
	valid  = ""
	itself = "." // the section is rejected as a whole
)

// validator checks the fields of a YAML mapping in flow style.
type validator func(t *testing.T, fields string) []validation.Problem

// check inserts each fragment into a template. The section is the path of that place.
func check(t *testing.T, validate validator, template, section string, table rows) {
	t.Helper()
	for fragment, want := range table {
		problems := validate(t, strings.Replace(template, "%s", fragment, 1))
		var fields []string
		for _, p := range problems {
			fields = append(fields, cmp.Or(strings.TrimPrefix(strings.TrimPrefix(p.Field, section), "."), itself))
		}
		if got := strings.Join(fields, " "); got != want {
			t.Errorf("%s {%.200s}: rejected %q, want %q: %v", section, fragment, got, want, problems)
		}
	}
}

// decode fails on unknown fields, so that a row with a typo cannot pass as valid.
func decode(t *testing.T, fields string, into any) {
	t.Helper()
	text, err := yaml.YAMLToJSON([]byte("{" + fields + "}"))
	if message, isProto := into.(proto.Message); isProto {
		err = cmp.Or(err, protojson.Unmarshal(text, message))
	} else {
		err = cmp.Or(err, yaml.UnmarshalStrict(text, into))
	}
	if err != nil {
		t.Fatalf("%s: %v", fields, err)
	}
}

// specOf validates the spec of a resource in namespace shop.
func specOf[Resource any](metadata ...string) validator {
	return func(t *testing.T, spec string) []validation.Problem {
		t.Helper()
		resource := any(new(Resource))
		decode(t, fmt.Sprintf("metadata: {namespace: shop, name: cart, %s}", strings.Join(metadata, ", ")), resource)
		decode(t, spec, reflect.ValueOf(resource).Elem().FieldByName("Spec").Addr().Interface())
		return validation.Object(resource.(runtime.Object))
	}
}

func TestOtherKindsAreIgnored(t *testing.T) {
	check(t, specOf[corev1.Service](), "%s", "spec", rows{"ports: [{port: 0}]": valid})
}

func TestDryRunAnnotation(t *testing.T) {
	const enabled, field = "annotations: {istio.io/dry-run: 'true'}", "metadata.annotations.istio.io/dry-run"
	check(t, specOf[securityv1.AuthorizationPolicy](enabled), "rules: [{}], action: %s", field, rows{
		"ALLOW": valid, "DENY": valid, "AUDIT": itself,
	})
	check(t, specOf[securityv1.AuthorizationPolicy]("annotations: {istio.io/dry-run: maybe}"), "%s", field, rows{"": itself})
	check(t, specOf[networkingv1.DestinationRule](enabled), "%s", field, rows{"host: cart": itself})
}

func TestProblemString(t *testing.T) {
	for want, p := range map[string]validation.Problem{"empty": {Text: "empty"}, "spec: empty": {Field: "spec", Text: "empty"}} {
		if p.String() != want {
			t.Errorf("got %q, want %q", p, want)
		}
	}
}
