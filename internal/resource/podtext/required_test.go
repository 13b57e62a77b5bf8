package podtext

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestRequired(t *testing.T) {
	env := []corev1.EnvVar{{Name: "DB", Value: "db.data"}, {Name: "UNUSED", Value: "http://other:80"}}
	for command, want := range map[string]string{
		"fetch http://store.keys:8200/v1/web":                 "http store.keys 8200",
		"git clone https://example.com/a.git":                 "https example.com 443",
		"migrate postgres://admin:p@ss:1234@db:5432/shop":     "tcp db 5432",
		"until nc -z -w 2 $(DB) 5432; do sleep 1; done":       "tcp db.data 5432",
		"pg_isready -h ${DB} -p 5432":                         "tcp db.data 5432",
		"curl -sf cart:8080/ready":                            "http cart 8080",
		"until wget -qO- api.shop/health; do sleep 1; done":   "http api.shop 80",
		"curl -o config http://store/app":                     "http store 80",
		"sh -c echo http://api.shop/ > /config/url":           "",
		"echo $(curl http://api.shop/) > /config/key":         "http api.shop 80",
		"curl -f http://metrics/ || true; nc -z db 5432":      "tcp db 5432",
		"curl -u admin:1234 http://localhost:15021/healthz":   "",
		"login --password=secret:1234 http://cart:$PORT/path": "",
		"apk add curl jq":                                     "",
		"chown -R app:1000 /data":                             "",
	} {
		var got []string
		for _, call := range Required(&corev1.Container{Args: []string{command}, Env: env}) {
			got = append(got, fmt.Sprint(call.Scheme, " ", call.Host, " ", call.Port))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}

func FuzzRequired(f *testing.F) {
	f.Add("until nc -z db 5432; do curl http://u:p@cart:80/; done")
	f.Fuzz(func(t *testing.T, command string) {
		for _, call := range requiredIn(command) {
			if !strings.Contains(command, call.Host) || strings.ContainsAny(call.Host, "@:/ ") || call.Port < 1 || call.Port > 65535 {
				t.Errorf("%q: got %+v", command, call)
			}
		}
	})
}
