package update

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestFitByContext(t *testing.T) {
	environments := []string{"default", "dev", "preprod", "prod-east", "prod-west", "staging"}
	for contextName, want := range map[string][]string{
		"arn:aws:eks:us-west-2:1:cluster/Production": {"prod-west"},
		"gke_shop_europe-west1_stg01":                {"staging"},
		"prod":                                       nil,
		"non-prod-east":                              nil,
		"NonProd_west":                               nil,
		"east-pre-production":                        {"preprod"},
		"on-prem-prod-east":                          {"prod-east"},
		"devops":                                     nil,
		"default":                                    nil,
		"":                                           nil,
	} {
		if got := slices.Sorted(maps.Keys(fitByContext(environments, contextName))); !slices.Equal(got, want) {
			t.Errorf("%q fits %v, want %v", contextName, got, want)
		}
	}
}

func TestFitByControllers(t *testing.T) {
	applications := func(namespace, names string) (refs []result.Ref) {
		for name := range strings.FieldsSeq(names) {
			refs = append(refs, result.Ref{Kind: "Application", Namespace: namespace, Name: name})
		}
		return refs
	}
	byEnvironment := map[string][]result.Ref{
		"east": applications("argocd", "root prod east"), "west": applications("argocd", "root prod west"),
		"dev": applications("argocd", "root dev"),
	}
	for inCluster, want := range map[string][]string{
		"root prod east":     {"east"},
		"root prod west":     {"west"},
		"root prod east dev": {"east"}, // one cluster runs two environments
		"root prod":          nil,
		"root unknown":       nil,
	} {
		got := slices.Sorted(maps.Keys(fitByControllers("east", byEnvironment, applications("", inCluster))))
		if !slices.Equal(got, want) {
			t.Errorf("a cluster with %s fits %v, want %v", inCluster, got, want)
		}
	}
}

func TestNegates(t *testing.T) {
	for _, c := range []struct {
		context, environment string
		want                 bool
	}{
		{"acme-non-prod", "prod", true},
		{"preprod", "production-east", true},
		{"acme-non-prod", "staging", false},
		{"pre-prod", "preprod", false},
		{"pre-eu", "eu-pre", false},
		{"acme-prod", "prod", false},
	} {
		if got := negates(c.context, c.environment); got != c.want {
			t.Errorf("negates(%q, %q) = %t", c.context, c.environment, got)
		}
	}
}
