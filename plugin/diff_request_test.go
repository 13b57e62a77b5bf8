package plugin

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"testing"

	"k8s.io/cli-runtime/pkg/genericclioptions"

	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// valuesOf returns the options of the environment prod, without the functions and caches that differ between runs.
func valuesOf(t *testing.T, setting string, flags ...string) settings.Values {
	t.Helper()
	f, g := &diffFlags{}, &global{config: genericclioptions.NewConfigFlags(false), quiet: true}
	cmd := f.command(g)
	g.command = cmd
	g.config.AddFlags(cmd.Flags())
	writeErr := os.WriteFile(settings.FileName, []byte("environments: {prod: {"+setting+"}}"), 0o600)
	parseErr := cmd.Flags().Parse(append(flags, "--environment=prod"))
	request, requestErr := f.request(t.Context(), g)
	plan, err := settings.Open(t.Context(), request)
	if err := errors.Join(writeErr, parseErr, requestErr, err); err != nil {
		t.Fatal(err)
	}
	defer plan.Close()
	e, err := plan.Environment(t.Context(), "prod", settings.Part{})
	if err != nil {
		t.Fatal(err)
	}
	s := &e.Sides
	s.Rendering.Downloads = nil
	s.BaseInput.Rendering.Downloads = nil
	s.Rendering.HeadEnvironments = nil
	s.BaseInput.Rendering.HeadEnvironments = nil
	s.Rendering.UncheckedEnvironments = nil
	s.BaseInput.Rendering.UncheckedEnvironments = nil
	if !reflect.DeepEqual(*s.BaseInput, s.Options.Options) {
		t.Errorf("%s: the base has other input options than the head", setting)
	}
	overrides, err := s.Istiod.Overrides()
	if err != nil {
		t.Fatal(err)
	}
	e.Sides = input.Sides{
		Traffic: s.Traffic,
		Options: input.Options{Options: s.Options.Options, Inject: s.Inject, Remotes: s.Remotes},
		On:      s.On, HeadDefaults: overrides.On(s.HeadDefaults),
	}
	return e.Values
}

func TestEachKeyEqualsItsFlag(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("mesh.yaml", []byte("enableTracing: true"), 0o600); err != nil {
		t.Fatal(err)
	}
	err := os.WriteFile("calls.csv", []byte("shop,web,cart.shop"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	samples := map[string]string{
		"recursive": "true", "istio-version": "1.30.1", "mesh-config": "mesh.yaml", "set-env": "A=b,c", "var": "A=b,c", "jwks-bytes": "99",
		"chart-dir": ".", "known-host": "charts.example.com", "remote": "east=dir", "namespace": "shop", "traffic": "calls.csv",
		"set-mesh": "trustDomainAliases={a,b}",
	}
	withoutFlag := []string{"lint-fail-on", "capacity-fail-on", "releases", "environments", "default-environment"}
	for _, key := range slices.Concat(settings.PathKeys, settings.Keys) {
		if slices.Contains(withoutFlag, key) {
			continue
		}
		value, path := cmp.Or(samples[key], "a,b"), "--filename=dir"
		if key == "filename" {
			path = "--kustomize=dir"
		}
		fromKey := valuesOf(t, fmt.Sprintf("%s: %q", key, value), path)
		if fromFlag := valuesOf(t, "", path, "--"+key+"="+value); !reflect.DeepEqual(fromKey, fromFlag) {
			t.Errorf("%s: the key gives\n%+v\nbut the flag gives\n%+v", key, fromKey, fromFlag)
		}
		if reflect.DeepEqual(fromKey, valuesOf(t, "", path)) {
			t.Errorf("%s has no effect", key)
		}
	}
}
