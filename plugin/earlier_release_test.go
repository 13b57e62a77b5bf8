package plugin_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Release 6b97970a wrote the snapshots and reports. It read each of these manifests differently.
func TestEarlierFilesEqualTheirManifests(t *testing.T) {
	expectEqual := func(command string) {
		if status, out, stderr := run(t, strings.Fields(command)...); status != 0 || !strings.HasPrefix(out, "No difference") {
			t.Errorf("%s: exit code %d\n%s%s", command, status, out, stderr)
		}
	}
	for name, version := range map[string]string{"empty-ca": "1.31", "init-password": "1.26", "native-sidecar": "1.26"} {
		file, diff := " testdata/earlier/"+name, "diff --istio-version "+version
		for _, stored := range []string{".snap", ".json"} {
			expectEqual(diff + file + stored + file + ".yaml")
			expectEqual(diff + file + ".yaml" + file + stored)
		}
		expectEqual(diff + " --base" + file + ".snap -f" + file + ".yaml")

		_, report, _ := run(t, strings.Fields("scope -A -o json --resources --details --istio-version "+version+" -f"+file+".yaml")...)
		current := filepath.Join(t.TempDir(), "current.json")
		if err := os.WriteFile(current, []byte(report), 0o600); err != nil {
			t.Fatal(err)
		}
		expectEqual(diff + " " + current + file + ".yaml")
	}
}
