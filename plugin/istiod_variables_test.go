package plugin_test

import (
	"regexp"
	"strings"
	"testing"
)

// withIstiodEnv returns the mesh with an istiod of some version that sets a variable. An empty name sets none.
func (m outageMesh) withIstiodEnv(version, name, value string) string {
	text := istiodImage.ReplaceAllString(m.shared, "pilot:"+version) + m.app("shop/other", "")
	if name == "" {
		return text
	}
	return strings.Replace(text, "env: [", "env: [{name: "+name+", value: '"+value+"'}, ", 1)
}

var istiodImage = regexp.MustCompile(`pilot:[0-9.]+`)

// The versions and defaults come from Istio's pilot/pkg/features.
func TestEditedIstiodVariables(t *testing.T) {
	m := newOutageMesh(t)
	alone := outageMesh{T: t}
	for _, test := range []struct {
		version, name, value string
		status               int
	}{
		{"1.31.0", "PILOT_ENABLE_PROTOCOL_SNIFFING_FOR_OUTBOUND", "false", passes},
		{"1.26.0", "ENABLE_AUTO_SNI", "false", passes},
		{"1.25.0", "ENABLE_AUTO_SNI", "true", passes},
		{"1.25.0", "ENABLE_AUTO_SNI", "false", noVerdict},
		{"1.31.0", "ISTIO_MULTIROOT_MESH", "true", noVerdict},
		{"1.31.0", "PILOT_VENDOR_FEATURE", "true", noVerdict},
		{"1.31.0", "EXTERNAL_ISTIOD", "true", passes},
	} {
		without, with := m.withIstiodEnv(test.version, "", ""), m.withIstiodEnv(test.version, test.name, test.value)
		named := ""
		if test.status == noVerdict {
			named = "istiod variable " + test.name
		}
		alone.diff(without, with, test.status, named)
		alone.diff(with, without, test.status, named)
	}
	alone.diff(m.withIstiodEnv("1.25.0", "ENABLE_AUTO_SNI", "true"), m.withIstiodEnv("1.26.0", "ENABLE_AUTO_SNI", "true"), passes, "")
}

func TestSnapshotKeepsCompliancePolicy(t *testing.T) {
	m := newOutageMesh(t)
	alone := outageMesh{T: t}
	saved := t.TempDir() + "/mesh.snap"
	fips := alone.file(m.withIstiodEnv("1.31.0", "COMPLIANCE_POLICY", "fips-140-2"))
	m.expect(passes, "", "snapshot", "-o", saved, "-f", fips)
	m.expect(passes, "No difference", "diff", saved, fips)
	pqc := alone.file(m.withIstiodEnv("1.31.0", "COMPLIANCE_POLICY", "pqc"))
	m.expect(passes, "COMPLIANCE_POLICY: fips-140-2 -> pqc", "diff", saved, pqc, "--fail-on", "lost")
}
