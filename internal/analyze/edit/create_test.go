package edit_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/edit"
)

// TestApplyCreates: a fix without a field is a new object, beside those that are there.
func TestApplyCreates(t *testing.T) {
	fix := result.Fix{Object: result.Ref{Kind: "DestinationRule", Namespace: "a", Name: "new"}, YAML: "metadata: {name: new, namespace: a}\nspec: {host: web, subsets: [{name: v1}]}"}
	after, err := edit.Apply(mesh(t), &fix)
	if err != nil || len(after.DestinationRules) != 2 || after.DestinationRules[0].Spec.GetSubsets()[0].GetName() != "v1" {
		t.Fatalf("%+v, %v", after, err)
	}
	fix.YAML = "spec: 7"
	if _, err := edit.Apply(mesh(t), &fix); err == nil {
		t.Error("what is no object is taken")
	}
}
