package istiodenv

import (
	"testing"

	_ "istio.io/istio/pilot/pkg/features" // registers istiod's flags
	"istio.io/istio/pkg/env"
	_ "istio.io/istio/pkg/features" // registers the flags that istiod shares with the agent
)

func TestEveryFeatureFlagIsClassified(t *testing.T) {
	registered := env.VarDescriptions()
	if len(registered) < 100 {
		t.Fatalf("Istio registered only %d variables", len(registered))
	}
	for _, flag := range registered {
		switch variable := Lookup(flag.Name); {
		case !IsListed(flag.Name):
			t.Errorf("add %s to internal/resource/istiodenv/table.go: %s", flag.Name, flag.Description)
		case variable.RetiredIn != 0:
			t.Errorf("%s is listed as retired, but Istio reads it", flag.Name)
		case variable.Default != "" && variable.Default != flag.DefaultValue:
			t.Errorf("%s defaults to %s, not %s", flag.Name, flag.DefaultValue, variable.Default)
		}
	}
}
