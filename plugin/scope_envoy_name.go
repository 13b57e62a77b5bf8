package plugin

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/hostreport"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// namesEnvoyResource reports whether the value of --host can be a cluster or listener, and is not the name of a Service.
func namesEnvoyResource(snap *snapshot.Snapshot, name string) bool {
	for i := range snap.Services {
		if snap.Services[i].Name == name {
			return false
		}
	}
	return hostreport.IsEnvoyName(name) || hostreport.MayBeEnvoyName(snap, name)
}

// reportEnvoyNameOfProxy reports whether the named proxy has the cluster or listener in --host.
func (o *scopeOptions) reportEnvoyNameOfProxy(g *global, in *input.Mesh) error {
	o.selection.preferContextNamespace(in.Snapshot)
	if err := o.selection.resolve(in); err != nil {
		return err
	}
	question := o.hostQuestion(g, in, []string{o.host}, o.selection.Selection)
	question.namesProxy = true
	return question.answer(g, in)
}

func envoyNameMisuse(name string) error {
	return usageError("%s is an Envoy cluster or listener. Its report requires -o text, json or yaml, "+
		"and cannot be combined with --by, --type, --host, --since, --pushes, --resources or --details", name)
}

// envoyNameReports returns the reports about a cluster or listener. It returns neither a report nor an error if the name can be a host.
func (q hostQuestion) envoyNameReports(reporter *hostreport.Reporter, c *audit.Computation, name string) ([]*result.HostReport, error) {
	if !hostreport.IsEnvoyName(name) && !hostreport.MayBeEnvoyName(c.Mesh().Snapshot, name) {
		return nil, nil
	}
	reports, err := reporter.ReportName(name)
	switch {
	case len(reports) > 0 && q.misuse != nil:
		return nil, envoyNameMisuse(name)
	case err == nil:
		return reports, nil
	case result.LeftOut(c.Audit.Diagnostics):
		return nil, unreadError(fmt.Errorf("%w\nA part of the input that could not be read might define it", err))
	}
	return nil, usageError("%w", err)
}
