package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const formula = `class MeshAudit < Formula
  desc "Predict Istio proxy configuration, its cost, and what a change breaks"
  homepage %q
  version %q
  license "Apache-2.0"
%s
  def install
    bin.install "kubectl-mesh_audit"
    prefix.install "THIRD_PARTY_NOTICES"
  end

  test do
    assert_match "proxies", shell_output("#{bin}/kubectl-mesh_audit scope --demo")
  end
end
`

// writeFormula writes the formula for a Homebrew tap.
func (r *release) writeFormula(built []archive) error {
	cpus := map[string]string{"amd64": "intel", "arm64": "arm"}
	var downloads string
	for _, system := range []struct{ goos, name string }{{"darwin", "macos"}, {"linux", "linux"}} {
		var blocks string
		for _, a := range built {
			if a.os == system.goos && cpus[a.arch] != "" {
				blocks += fmt.Sprintf("    on_%s do\n      url %q\n      sha256 %q\n    end\n", cpus[a.arch], r.urlOf(a), a.sha256)
			}
		}
		if blocks != "" {
			downloads += fmt.Sprintf("\n  on_%s do\n%s  end\n", system.name, blocks)
		}
	}
	text := fmt.Appendf(nil, formula, r.homepage(), strings.TrimPrefix(r.version, "v"), downloads)
	return os.WriteFile(filepath.Join(r.out, "mesh-audit.rb"), text, 0o644)
}
