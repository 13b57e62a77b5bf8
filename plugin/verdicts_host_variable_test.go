package plugin_test

import (
	"strings"
	"testing"
)

func TestHostReplacedByUnsetVariable(t *testing.T) {
	base := storefront.edited(t, "edge.yaml", "'*'", "'www.example.com'")
	status, output := checkLastCommit(t, base, base.edited(t, "edge.yaml", "example.com", "${DOMAIN}"))
	if status != noVerdict || !strings.Contains(output, "replaces") {
		t.Errorf("exit code %d, want %d for the replaced host:\n%s", status, noVerdict, output)
	}
}
