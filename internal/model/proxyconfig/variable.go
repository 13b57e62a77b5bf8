package proxyconfig

import (
	"encoding/json"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	meshconfig "istio.io/api/mesh/v1alpha1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Variable is the environment variable in which the injector passes the settings to a proxy.
const Variable = "PROXY_CONFIG"

// Encode returns a value for Variable. Unlike the output of protojson, it is the same in every build.
func Encode(config *meshconfig.ProxyConfig) string {
	var fields map[string]any
	text, _ := protojson.Marshal(config) // it was decoded from JSON
	_ = json.Unmarshal(text, &fields)
	text, _ = json.Marshal(fields)
	return string(text)
}

// differences returns the names of the settings that differ. An omitted setting has its default value,
// because the injector omits those (Istio pkg/kube/inject/template.go, cleanProxyConfig). Either argument can be nil.
func differences(a, b *meshconfig.ProxyConfig) (names []string) {
	first, second := Default(), Default()
	override(first, a)
	override(second, b)
	for name := range labels.Merge(first.ProxyMetadata, second.ProxyMetadata) {
		if first.ProxyMetadata[name] != second.ProxyMetadata[name] {
			names = append(names, name)
		}
	}
	first.ProxyMetadata = second.ProxyMetadata
	x, y := first.ProtoReflect(), second.ProtoReflect()
	for i := range x.Descriptor().Fields().Len() {
		field := x.Descriptor().Fields().Get(i)
		if x.Has(field) != y.Has(field) || !x.Get(field).Equal(y.Get(field)) {
			names = append(names, field.JSONName())
		}
	}
	return names
}

// Comparer compares the environments of proxies. It parses each distinct value of Variable once. The zero value is ready to use.
type Comparer struct {
	parsed      map[string]*meshconfig.ProxyConfig
	differences map[[2]*meshconfig.ProxyConfig][]string
}

// In returns the settings in an environment, or nil if they are invalid. The caller must not modify them.
func (c *Comparer) In(env []snapshot.EnvVar) *meshconfig.ProxyConfig {
	if c.parsed == nil {
		c.parsed = map[string]*meshconfig.ProxyConfig{}
		c.differences = map[[2]*meshconfig.ProxyConfig][]string{}
	}
	text := Lookup(env, Variable).Value
	if _, isKnown := c.parsed[text]; !isKnown {
		c.parsed[text] = Parse(text)
	}
	return c.parsed[text]
}

// Differences returns the sorted names of the variables that differ, and of the settings in Variable that do.
func (c *Comparer) Differences(a, b []snapshot.EnvVar) []string {
	configs := [2]*meshconfig.ProxyConfig{c.In(a), c.In(b)}
	if _, isKnown := c.differences[configs]; !isKnown {
		c.differences[configs] = differences(configs[0], configs[1])
	}
	// A variable of the container overrides the proxyMetadata entry of that name (Istio pkg/bootstrap/config.go, GetNodeMetaData).
	isOverridden := func(name string) bool { return Lookup(a, name).Value != "" && Lookup(b, name).Value != "" }
	names := slices.DeleteFunc(slices.Clone(c.differences[configs]), isOverridden)
	for _, v := range slices.Concat(a, b) {
		if v.Name != Variable && Lookup(a, v.Name) != Lookup(b, v.Name) {
			names = append(names, v.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Lookup returns the last definition of a variable, which Kubernetes uses. An undefined variable is empty.
func Lookup(env []snapshot.EnvVar, name string) snapshot.EnvVar {
	for _, v := range slices.Backward(env) {
		if v.Name == name {
			return v
		}
	}
	return snapshot.EnvVar{Name: name}
}
