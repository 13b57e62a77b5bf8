package verdict

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
)

// A repair cannot pass: it might also remove a route that only the last valid revision shows.
const invalidBaseAdvice = "Some manifests were already invalid before the change, so the cluster might still run an older, " +
	"valid version of them. To check a change that fixes these manifests, set --base to the last valid revision or to a cluster snapshot."

func (o Options) addWarnings(c compared) {
	d := c.report
	warn := func(text string) { d.Warnings = append(d.Warnings, result.Warning{Text: text}) }
	d.Warnings = slices.DeleteFunc(d.Warnings, func(w result.Warning) bool {
		isSame := func(f result.Finding) bool { return f.Rule == "MA3001" && f.Object.Source == w.Source }
		return w.Code == result.WarnCapturedPort && slices.ContainsFunc(d.Findings.New, isSame)
	})
	if o.Filter == "" { // otherwise, they may match for other proxies
		d.Warnings = append(d.Warnings, c.staleEntries...)
	}
	d.Warnings = append(d.Warnings, accept.MissingClients(d, o.Accepted, gate.Blocks(o.Conditions))...)
	if onlyBaseInvalid(d.Unaccepted().Diagnostics) {
		warn(invalidBaseAdvice)
	}
	if hidesGeneratorEdits(c) {
		warn("The resources below come from the --render command. Look for the cause in the changed files: " + someFiles(c.GeneratorEdits) + ".")
	}
	if c.hookJob != "" {
		warn("This report shows the mesh while the hook " + c.hookJob + " runs. It includes the hooks that are deleted afterward.")
	}
}

func onlyBaseInvalid(diagnostics []result.Diagnostic) bool {
	elsewhere := func(d result.Diagnostic) bool { return d.Blocking() && (d.Side != "base" || d.Template) }
	return result.LeftOut(diagnostics) && !slices.ContainsFunc(diagnostics, elsewhere)
}

// hidesGeneratorEdits reports whether a blocking report names none of the changed files.
func hidesGeneratorEdits(c compared) bool {
	isLocated := func(in result.Input) bool { return slices.Contains(c.GeneratorEdits, in.Ref().Source.File) }
	blocks := gate.BlocksMerge(&result.Diff{Result: c.provisional.Result, Gates: c.provisional.Gates})
	return blocks && len(c.GeneratorEdits) > 0 && len(c.report.Inputs) > 0 && !slices.ContainsFunc(c.report.Inputs, isLocated)
}
