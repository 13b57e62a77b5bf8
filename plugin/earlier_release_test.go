package plugin_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Release 6b97970a wrote the snapshots and reports. It read each of these manifests differently.
func TestEarlierFilesEqualTheirManifests(t *testing.T) {
	for name, version := range map[string]string{"empty-ca": "1.31", "init-password": "1.26", "native-sidecar": "1.26"} {
		file, diff := " testdata/earlier/"+name, "diff --istio-version "+version
		for _, stored := range []string{".snap", ".json"} {
			expectReport(t, diff+file+stored+file+".yaml", passes, "No difference")
			expectReport(t, diff+file+".yaml"+file+stored, passes, "No difference")
		}
		expectReport(t, diff+" --base"+file+".snap -f"+file+".yaml", passes, "No difference")

		_, report, _ := run(t, strings.Fields("scope -A -o json --resources --details --istio-version "+version+" -f"+file+".yaml")...)
		current := filepath.Join(t.TempDir(), "current.json")
		if err := os.WriteFile(current, []byte(report), 0o600); err != nil {
			t.Fatal(err)
		}
		expectReport(t, diff+" "+current+file+".yaml", passes, "No difference")
	}
}
