package plugin_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

func TestAcceptedFieldCoversOneValue(t *testing.T) {
	text, err := os.ReadFile("../testdata/outages/mesh.yaml")
	if err != nil {
		t.Fatal(err)
	}
	base := repository{"mesh.yaml": string(text)}
	head := base.edited(t, "mesh.yaml", "image: web}]", "image: web}], hostAliases: [{ip: 192.0.2.1, hostnames: [cart]}]")
	commitAll(t, base, head)
	const diff = "diff --base HEAD^ --fail-on lost --accepted accepted"
	expectReport(t, diff+" --accept Reviewed", passes, "reviewed.yaml")
	if written, _ := os.ReadFile("accepted/reviewed.yaml"); bytes.Contains(written, []byte("message")) {
		t.Errorf("the file depends on a message:\n%s", written)
	}
	head.edited(t, "mesh.yaml", "image: web", "image: web2").write(t, ".")
	expectReport(t, diff, passes, "ACCEPTED")
	head.edited(t, "mesh.yaml", "192.0.2.1", "192.0.2.2").write(t, ".")
	expectReport(t, diff, noVerdict, "hostAliases")
}

// The snapshot has format 11. It is of testdata/outages/mesh.yaml, with a Gateway whose selector matches no pods.
func TestRewordedGapsKeepExitCodes(t *testing.T) {
	const original = "testdata/no-gateway-pods-11.snap"
	data, _ := os.ReadFile(original) // Read reports empty data
	mesh, err := saved.Read(bytes.NewReader(data))
	if err != nil || !slices.ContainsFunc(mesh.Snapshot.Gaps, inventory.IsNoGatewayPods) {
		t.Fatalf("the snapshot lacks the gap: %v", err)
	}
	for i := range mesh.Snapshot.Gaps {
		mesh.Snapshot.Gaps[i].Text += " Reworded."
	}
	reworded := filepath.Join(t.TempDir(), "reworded.snap")
	if err := userfile.Write(reworded, 0o600, func(out io.Writer) error { return saved.Write(out, mesh) }); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{
		"lint --fail-on warning -f", "scope -f", "access -f", "explain edge/ingress http://shop.example.com -f",
		"diff " + original, "diff --fail-on lost,finding --delete svc/shop/cart --base",
	} {
		want, _, _ := run(t, append(strings.Fields(command), original)...)
		if got, _, stderr := run(t, append(strings.Fields(command), reworded)...); got != want || got == 2 {
			t.Errorf("%s: exit code %d, want %d\n%s", command, got, want, stderr)
		}
	}
}
