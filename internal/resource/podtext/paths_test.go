package podtext

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func withEnv(pairs ...string) (c corev1.Container) {
	for pair := range slices.Chunk(pairs, 2) {
		c.Env = append(c.Env, corev1.EnvVar{Name: pair[0], Value: pair[1]})
	}
	return c
}

func withoutWords(addresses []Address) []Address {
	return slices.DeleteFunc(addresses, func(a Address) bool { return a.Weak })
}

func TestPaths(t *testing.T) {
	for value, want := range map[string]string{
		"http://cart":                                 "",
		"http://cart:8080/":                           "",
		"http://Cart/API/getItems?key=1#top":          "/API/getItems",
		"http://me:pass/word@cart/Items":              "/Items",
		"http://cart/api/v$(UNKNOWN)/items":           "/api/",
		"http://cart/users/%s/orders":                 "/users/",
		"İ /items http://cart/Items http://tax/ITEMS": "/Items /ITEMS",
		"https://cart/encrypted":                      "",
		"postgres://db/orders":                        "",
	} {
		var paths []string
		for _, a := range withoutWords(inContainer(withEnv("BACKEND", value))) {
			paths = append(paths, a.Path)
		}
		if got := strings.Join(paths, " "); got != want {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}

func TestMonitors(t *testing.T) {
	const url = "http://cart:8080"
	probed := withEnv("API", url, "READY_PATH", "/ready")
	probed.ReadinessProbe = &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: "/ready"}}}
	appended := withEnv("API", url)
	appended.Args = []string{"curl $(API)/healthz"}
	waits := &corev1.PodSpec{InitContainers: []corev1.Container{{Args: []string{"nc -z cart 8080"}}}}
	inFile := func(text string) []Address { return InConfigMap(map[string]string{"app.yaml": text}) }
	for name, c := range map[string]struct {
		found []Address
		want  bool
	}{
		"no path":         {inContainer(withEnv("API", url)), false},
		"health path":     {inContainer(withEnv("API", url+"/actuator/health")), true},
		"similar path":    {inContainer(withEnv("API", url+"/health-records")), false},
		"with TLS":        {inContainer(withEnv("API", "https://cart/metrics")), true},
		"variable's name": {inContainer(withEnv("HEALTHCHECK_HOST", "cart")), true},
		"separate path":   {inContainer(withEnv("API", url, "CHECK_PATH", "/healthz")), true},
		"another path":    {inContainer(withEnv("API", url+"/items", "CHECK_PATH", "/healthz")), false},
		"own probe":       {inContainer(probed), false},
		"appended path":   {inContainer(appended), true},
		"init container":  {InPod(waits, nil, "shop"), true},
		"separate key":    {InConfigMap(map[string]string{"API": url, "CHECK_PATH": "/healthz"}), true},
		"scrape target":   {inFile("jobs:\n- targets:\n  - cart:8080\n"), true},
		"path in a file":  {inFile("address: cart:8080\npath: /healthz\n"), true},
		"host in a file":  {inFile("cart:\n  host: cart\n  port: 8080\n"), false},
		"nginx location":  {inFile("location /healthz { return 200; }\nproxy_pass http://cart;\n"), false},
	} {
		found := withoutWords(c.found)
		if len(found) == 0 || slices.ContainsFunc(found, func(a Address) bool { return a.Monitors != c.want }) {
			t.Errorf("%s: got %+v", name, found)
		}
	}
}

// FuzzPaths checks that a path is a part of its text, without the query.
func FuzzPaths(f *testing.F) {
	f.Add("İ http://Cart/A/b?c=d http://10.0.0.1/E")
	f.Fuzz(func(t *testing.T, text string) {
		for _, a := range InConfigMap(map[string]string{"a": text}) {
			if strings.ContainsAny(a.Path, "?# ") || !strings.Contains(strings.ToLower(text), strings.ToLower(a.Path)) {
				t.Errorf("got %+v", a)
			}
		}
	})
}
