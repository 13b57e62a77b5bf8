package load_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
)

func TestLiveConfigMaps(t *testing.T) {
	objects := `{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: Service, metadata: {name: cart, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: shop},
  spec: {containers: [{name: web, image: web, envFrom: [{configMapRef: {name: c59}}]}]}}`
	for i := range 60 {
		objects += fmt.Sprintf("\n---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: c%d, namespace: shop}, "+
			"data: {NOTE: 'hunter2 likes cart', DB_URL: 'postgres://app:hunter2@db.example:5432/hunter2'}}", i)
	}
	for _, c := range []struct {
		status, requests int // the status is that of the second page
		hosts            string
		incomplete       bool
	}{
		{0, 3, "cart db.example", false},
		{http.StatusForbidden, 2, "", false},
		{http.StatusInternalServerError, 2, "", true},
	} {
		server, config := apistub.New(t, objects)
		server.Fail = func(w http.ResponseWriter, r *http.Request, after int) bool {
			return c.status != 0 && after > 0 && r.URL.Path == "/api/v1/configmaps" && apistub.Refuse(w, c.status, "", "refused")
		}
		snap, err := load.Live(t.Context(), load.LiveOptions{Config: config, ConfigMaps: true})
		if err != nil {
			t.Fatal(err)
		}
		var hosts []string
		for _, config := range snap.AppConfigs {
			for _, a := range config.Addresses {
				hosts = append(hosts, a.Host)
			}
		}
		requests := strings.Count(strings.Join(server.Requests, " "), "/api/v1/configmaps")
		if strings.Join(hosts, " ") != c.hosts || requests != c.requests {
			t.Errorf("%+v: got the hosts %q in %d requests", c, hosts, requests)
		}
		if livecluster.IsUnread(snap.Gaps, "ConfigMap") != c.incomplete || livecluster.HasUnreadConfigMaps(snap) != (c.status != 0) {
			t.Errorf("%+v: got the gaps %+v", c, snap.Gaps)
		}
	}
}
