package input

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/migrate"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// reportGroup begins the apiVersion of every report that is saved.
var reportGroup, _, _ = strings.Cut(result.APIVersion, "/")

// yamlReport begins a report that was saved with -o yaml.
var yamlReport = regexp.MustCompile(`^(---[ \t]*\r?\n|#.*\n|\s*\n)*apiVersion: ["']?` + reportGroup + `/`)

// savedReport reads a ScopeReport; nil if the file is something else.
func savedReport(path string) (*result.Audit, error) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return nil, nil
	}
	text, err := userfile.Read(path, userfile.Data)
	if err != nil {
		return nil, err
	}
	isYAML := yamlReport.Match(text)
	if !isYAML && !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return nil, nil
	}
	report, err := readReport(text, isYAML)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return report, nil
}

// readReport is savedReport for a text that is JSON, or a report in YAML.
func readReport(text []byte, isYAML bool) (*result.Audit, error) {
	if isYAML {
		converted, err := yaml.YAMLToJSON(text)
		if err != nil {
			return nil, fmt.Errorf("the saved report is corrupt or truncated: %w", err)
		}
		text = converted
	}
	var head struct{ APIVersion, Kind string }
	if err := json.Unmarshal(text, &head); err != nil {
		if bytes.Contains(text[:min(len(text), 4096)], []byte(`"`+result.KindScopeReport+`"`)) {
			return nil, fmt.Errorf("the saved scope report is corrupt or truncated: %w. Generate it again with scope -o json --resources "+
				"--details", err)
		}
		return nil, nil
	}
	group, _, _ := strings.Cut(head.APIVersion, "/")
	switch {
	case group != reportGroup && head.Kind != result.KindScopeReport:
		return nil, nil
	case head.Kind != result.KindScopeReport:
		return nil, fmt.Errorf("diff cannot compare a saved %s. The only reports that diff can compare are scope reports. To save one, run: "+
			"kubectl mesh-audit scope -o json --resources --details", head.Kind)
	case head.APIVersion != result.APIVersion:
		return nil, fmt.Errorf("the saved scope report has unsupported version %s (expected %s). Generate the report "+
			"again", head.APIVersion, result.APIVersion)
	}
	report := &result.Audit{}
	if err := json.Unmarshal(text, report); err != nil {
		return nil, err
	}
	effect.MarkStoredDownloads(report.Gaps)
	result.RenameCluster(report.Mesh.LocalCluster(), "", report)
	migrate.Report(report)
	if err := report.Check(); err != nil {
		return nil, fmt.Errorf("invalid scope report: %w", err)
	}
	if len(report.Proxies) > 0 && len(report.Objects) == 0 {
		return nil, fmt.Errorf(
			"this scope report was saved without --details and cannot be compared: save it again with scope -o json --resources --details")
	}
	return report, nil
}

// reportAmong is the kind of a saved report that was read as if it were a
// manifest; empty: there is none.
func reportAmong(files *load.Result) string {
	for ignored := range files.Ignored {
		if kind, isReport := strings.CutSuffix(ignored, "."+reportGroup); isReport {
			return kind
		}
	}
	return ""
}
