package credential

import (
	"bytes"
	"encoding/json"
	"strings"

	"sigs.k8s.io/yaml"
)

// ProxyConfigAnnotation has a proxy configuration as its value.
const ProxyConfigAnnotation = "proxy.istio.io/config"

// Variable masks the value of a proxy's environment variable, or a path with the name PathName.
// Without a name, the value is a proxy or mesh configuration.
func (m *Masker) Variable(name, value string) string {
	if strings.HasPrefix(name, "ISTIO_META_") {
		return m.metadata(name, value)
	}
	if name == PathName && !m.isFormat19() {
		return m.paths(value)
	}
	if value == "" || name != "" && name != "PROXY_CONFIG" {
		return value
	}
	if m.configs == nil {
		m.configs = map[string]string{}
	}
	if m.configs[value] == "" {
		m.configs[value] = m.config(value)
	}
	return m.configs[value]
}

// config masks YAML or JSON. It keeps the layout, and so the line numbers, unless a credential is escaped or has a second meaning.
func (m *Masker) config(text string) string {
	plain, _ := yaml.YAMLToJSON([]byte(text)) // decode rejects the empty result of an error
	tree, err := decode(plain)
	if err != nil {
		return m.prose(text)
	}
	keeps := func(value string) bool { return isBlanked(value) || m.Keep != nil && m.Keep(value) }
	inner := Masker{Keep: keeps, Granted: m.Granted, Format: m.Format}
	if m.isFormat19() {
		tree = inner.configOfFormat19(tree, "", "")
	} else {
		tree = inner.node(tree, place{})
	}
	for mask, secret := range inner.values {
		m.record(mask, secret)
	}
	masked, _ := json.Marshal(tree) // it came from JSON
	text = inner.hide(text)
	if again, _ := yaml.YAMLToJSON([]byte(text)); bytes.Equal(again, masked) {
		return text
	}
	if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		masked, _ = yaml.JSONToYAML(masked) // JSON is valid YAML
	}
	return string(masked)
}

// metadata goes only by the name, because a proxy's metadata has generated names that decide its configuration.
func (m *Masker) metadata(name, value string) string {
	l, isCached := m.levels[name]
	if !isCached {
		if m.levels == nil {
			m.levels = map[string]level{}
		}
		l = levelOf(name)
		m.levels[name] = l
	}
	if l > unnamed {
		return m.value(value, l)
	}
	return value
}
