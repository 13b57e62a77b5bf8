package plugin

import (
	"context"
	"fmt"

	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/analyze/verify"
	"github.com/mesh-audit/mesh-audit/internal/decide/verdict"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// readDump reads what the caller's Envoy has.
func (o *explainOptions) readDump(g *global) error {
	if o.configDump == "" {
		return nil
	}
	text, err := readDump(g, o.configDump)
	if err != nil {
		return unreadError(err)
	}
	dump := verify.NewDump("config dump " + o.configDump)
	if err := dump.Add(text); err != nil {
		return unreadError(fmt.Errorf("%s: %w", o.configDump, err))
	}
	actual := dump.Actual()
	if missing := actual.NotTold["eds"]; missing != "" {
		return unreadError(fmt.Errorf("%s: %s", o.configDump, missing))
	}
	for _, section := range []struct{ xdsType, of string }{{"lds", "listeners"}, {"rds", "route configurations"}, {"cds", "clusters"}} {
		if actual.Types[section.xdsType] == nil {
			o.dumpLacks = section.of
			break
		}
	}
	o.question.Dump, o.question.DumpNotes = &actual.Messages, actual.Notes
	if namespace, name := actual.Proxy(); name != "" {
		o.dumpOf = namespace + "/" + name
	}
	return nil
}

// addCosts tells what each fix changes for the mesh.
func addCosts(ctx context.Context, g *global, m *audit.Mesh, answer *explain.Answer) error {
	bar := g.newProgress()
	defer bar.done()
	progress := func(done, total int) { bar.printf("computing configuration: %d of %d proxies", done, total) }
	before, err := audit.Compute(m.Snapshot, audit.Options{Details: true, SharedRoutes: true, Messages: true, Progress: progress})
	if err != nil {
		return err
	}
	for i, fixed := range answer.Fixed {
		after, err := before.Change(fixed, progress)
		if err != nil {
			return err
		}
		if answer.Fix[i].Cost, err = verdict.Cost(ctx, before, after); err != nil {
			return err
		}
	}
	return nil
}
