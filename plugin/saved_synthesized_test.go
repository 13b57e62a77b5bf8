package plugin_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
)

// Another release can synthesize a different Pod or EndpointSlice from the same manifests.
func TestSynthesizedObjectsOfSavedReportDecideNothing(t *testing.T) {
	manifests := storefront.write(t, t.TempDir())
	_, stdout, stderr := run(t, "scope", "-f", manifests, "-o", "json", "--resources", "--details")
	var report map[string]any
	err := json.Unmarshal([]byte(stdout), &report)
	if err != nil {
		t.Fatal(err, stderr)
	}
	synthesized := 0
	for _, item := range report["objects"].([]any) {
		if object := item.(map[string]any); object["assumed"] == true {
			object["digest"] = "0123456789abcdef"
			synthesized++
		}
	}
	text, err := json.Marshal(report)
	if err != nil || synthesized == 0 {
		t.Fatalf("%d synthesized objects, error %v", synthesized, err)
	}
	saved := filepath.Join(repository{"saved.json": string(text)}.write(t, t.TempDir()), "saved.json")
	status, stdout, _ := run(t, "diff", saved, manifests)
	if status != passes || !strings.Contains(stdout, "No difference") {
		t.Errorf("unchanged manifests: exit code %d\n%s", status, stdout)
	}
	edited := storefront.edited(t, "shop.yaml", "containerPort: 8080", "containerPort: 9090").write(t, t.TempDir())
	status, stdout, _ = run(t, "diff", saved, edited, "--fail-on", "lost")
	if status != noVerdict {
		t.Errorf("edited pod template: exit code %d\n%s", status, stdout)
	}
}
