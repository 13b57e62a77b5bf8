package source

import (
	"strings"
	"testing"
)

func TestSignificant(t *testing.T) {
	const template = `kind: Deployment
spec:
  containers:
  - image: app:1
    env:
    - name: LEVEL
      value: info
{% if metrics %}
    ports:
    - containerPort: 8080
{% endif %}
  initContainers: [{name: setup, image: "setup:1"}]
  serviceAccountName: web
resources:
- wrapped
`
	for _, test := range []struct {
		old, new string
		matters  bool
	}{
		{"app:1", "app:2", false},
		{"setup:1", "setup:2", false},
		{"value: info", "value: debug", false},
		{"spec:\n", "# owner\n\nspec:\n", false},
		{"8080", "9090", true},
		{"if metrics", "if false", true},
		{"Name: web", "Name: other", true},
		{"wrapped", "other", true},
	} {
		edited := strings.Replace(template, test.old, test.new, 1)
		if differs := Significant(edited) != Significant(template); differs != test.matters {
			t.Errorf("replacing %q with %q: differs = %v, want %v", test.old, test.new, differs, test.matters)
		}
	}
	proxy := strings.Replace(template, "setup,", "istio-proxy,", 1)
	if Significant(proxy) == Significant(strings.Replace(proxy, "setup:1", "setup:2", 1)) {
		t.Error("the image of an Istio proxy was ignored")
	}
}

func TestSignificantBesideProxy(t *testing.T) {
	const pod = `containers:
- image: app:1
  name: app
- image: custom:1
  env:
  - {name: ISTIO_META_DNS_CAPTURE, value: "1"}
  name: istio-proxy
- name: logger
  image: logger:1
`
	for old, matters := range map[string]bool{"app:1": false, "custom:1": true, `value: "1`: true, "logger:1": false} {
		if differs := Significant(strings.Replace(pod, old, old+"0", 1)) != Significant(pod); differs != matters {
			t.Errorf("editing %q: differs = %v, want %v", old, differs, matters)
		}
	}
}
