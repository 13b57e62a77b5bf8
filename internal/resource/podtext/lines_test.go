package podtext

import (
	"slices"
	"strings"
	"testing"
)

func TestPortOnAnotherLine(t *testing.T) {
	for text, want := range map[string]string{
		"db:\n  host: db\n  name: cart\n\n  port: 7000 # default\n":                   "db 7000",
		"db:\n  port: '7000'\n  pool:\n    port: 1\n  hostname: db\n":                 "db 7000",
		"db:\n  host: db\nserver:\n  port: 80\n":                                      "db 0",
		"db:\n  host: db\n  tls:\n    port: 80\n":                                     "db 0",
		"host: db\nport: 80\n":                                                        "db 0",
		"db:\n  host: db\n  port: ${PORT}\n":                                          "db 0",
		"db:\n  host: db\n---\ndb:\n  port: 80\n":                                     "db 0",
		"all:\n- host: a\n  port: 7000\n- host: b\n- port: 7002\n  host: c\n":         "a 7000, b 0, c 7002",
		"all:\n  a: {host: db}\n  b: {port: 80}\n":                                    "db 0",
		"db.host=db\nserver.port=80\ndb.port=7000\n":                                  "db 7000",
		"export DB_HOST=db\nexport DB_PORT=7000\n":                                    "db 7000",
		"port = 80\n[db]\nhost = \"db\"\nport = 7000\n[mq]\nhost = \"mq\"\n":          "db 7000, mq 0",
		"{\n \"db\": {\n  \"host\": \"db\",\n  \"port\": 7000\n },\n \"port\": 80\n}": "db 7000",
		"{\n \"host\": \"db\",\n \"port\": 80\n}":                                     "db 0",
		"if true; then\n  wait --host db\n  serve --port 80\nfi\n":                    "db 0",
	} {
		if got := strong(InConfigMap(map[string]string{"app.conf": text})); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
	if got := strong(InConfigMap(map[string]string{"db.host": "db", "db.port": "7000", "host": "mq", "port": "80"})); got != "db 7000, mq 0" {
		t.Errorf("the keys of a ConfigMap: got %q", got)
	}
}

func TestURLSettingsInFiles(t *testing.T) {
	for text, want := range map[string]bool{
		"pay:\n  url: https://a.example\n":                     true,
		"pay.jwk-set-uri=https://a.example/keys\n":             true,
		"location / {\n  proxy_pass https://a.example;\n}\n":   true,
		"docs:\n  url: https://a.example\n":                    false,
		"links:\n- title: a\n  url: https://a.example\n":       false,
		"\"links\": [\n {\n  \"url\": \"https://a.example\"\n": false,
		"homepage: https://a.example\n":                        false,
		"text: see https://a.example\n":                        false,
	} {
		isSetting := func(a Address) bool { return a.Host == "a.example" && a.HostSetting && !a.Weak }
		if got := slices.ContainsFunc(InConfigMap(map[string]string{"app.conf": text}), isSetting); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

// FuzzFileLines checks that no earlier document changes the port of a host.
func FuzzFileLines(f *testing.F) {
	f.Add("a:\n  - host: x\n\t[b]\n port = 1\n- ")
	f.Fuzz(func(t *testing.T, text string) {
		lines := describeLines(text + "\n---\ndb:\n  port: 7000\n  host: db")
		if len(lines) != strings.Count(text, "\n")+5 || lines[len(lines)-1].port != 7000 {
			t.Errorf("got %v", lines)
		}
	})
}
