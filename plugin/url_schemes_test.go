package plugin_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// TestURLSchemes changes the declaration of a port that a client names in a URL.
func TestURLSchemes(t *testing.T) {
	upgrade := meshtest.Object("DestinationRule", "jobs/broker", "host: broker",
		"trafficPolicy: {connectionPool: {http: {h2UpgradePolicy: UPGRADE}}}")
	for _, test := range []struct {
		url, before, after, added string
		want                      int
	}{
		{"amqp://broker:5672", "main", "http", "", plugin.ExitYes},
		{"amqp://broker/vhost", "main", "http", "", plugin.ExitYes},
		{"https://broker:5672", "main", "http", "", plugin.ExitYes},
		{"jdbc:postgresql://broker:5672/db", "main", "grpc", "", plugin.ExitYes},
		{"amqp://broker:5672", "main", "tcp", "", plugin.ExitOK},
		{"amqp://broker:5672", "http", "tcp", "", plugin.ExitOK},
		{"http://broker:5672", "main", "http", "", plugin.ExitOK},
		{"http://broker:5672", "tcp", "http", "", plugin.ExitOK},       // although the number is that of AMQP
		{"mysql://broker:5672", "tcp", "db-mysql", "", plugin.ExitYes}, // protocol detection waits for the client, which waits too
		{"lb://broker:5672", "main", "http", "", plugin.ExitOK},
		{"ws://broker:5672", "main", "http", "", plugin.ExitOK},
		{"ws://broker:5672", "http", "http", upgrade, plugin.ExitYes}, // the server's Envoy rejects an upgrade over HTTP/2
	} {
		t.Run(test.url+" "+test.before+" to "+test.after, func(t *testing.T) {
			t.Parallel()
			worker := meshtest.Workload{Name: "jobs/worker"}.String()
			withPort := func(name, added string) string {
				file := filepath.Join(t.TempDir(), "mesh.yaml")
				write(t, file, meshtest.Namespaces("jobs")+meshtest.Workload{Name: "jobs/broker"}.String()+added+
					strings.Replace(worker, "image: app", "image: app, env: [{name: URL, value: '"+test.url+"'}]", 1)+
					meshtest.Object("Service", "jobs/broker", "selector: {app: broker}", "ports: [{name: "+name+", port: 5672}]"))
				return file
			}
			seen := filepath.Join(t.TempDir(), "seen.csv")
			write(t, seen, "jobs,worker,broker.jobs.svc.cluster.local\njobs,absent,broker.jobs.svc.cluster.local\n")
			args := []string{"diff", withPort(test.before, ""), withPort(test.after, test.added), "--fail-on", "lost"}
			for _, traffic := range [][]string{nil, {"--traffic", seen}} {
				status, out, errs := run(t, append(args, traffic...)...)
				if status != test.want {
					t.Errorf("%v: status %d, want %d:\n%s%s", traffic, status, test.want, out, errs)
				}
			}
		})
	}
}
