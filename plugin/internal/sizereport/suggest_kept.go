package sizereport

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// keptTexts returns the reason why some workloads keep their imports, and the remedy.
func keptTexts(k *suggest.KeptImports) (reason, remedy string) {
	const readDetails = "see the skipped proposal in --all"
	const listHosts = "list their hosts in a CSV file" // with --force instead, diff would fail
	switch k.Reason {
	case suggest.KeptNotReported:
		return "not in the traffic data", "add its metrics; check the PodMonitor"
	case suggest.KeptServersOnly:
		return "no client-side metrics", `keep the series with reporter="source"`
	case suggest.KeptDisabled:
		return "disabled by Telemetry", "add other data with --traffic"
	case suggest.KeptExpired:
		return "expired traffic data", "add --prometheus auto"
	case suggest.KeptShortPeriod:
		return "less than a week of data", "collect more with --save-traffic"
	case suggest.KeptBatch:
		return "short-lived batch pods", listHosts
	case suggest.KeptJobNotRun:
		return "CronJob has not run", "list its hosts in a CSV file"
	case suggest.KeptIdle:
		return "idle workloads, no data", listHosts
	case suggest.KeptProxyless:
		return "proxyless gRPC", "none needed: no Envoy gets these bytes"
	case suggest.KeptForwarder:
		return "backends change often", "none: a host list would go stale"
	case suggest.KeptPinned:
		return "annotated Sidecar", "remove " + snapshot.KeepImportsAnnotation
	case suggest.KeptOwned:
		return "a controller owns its Sidecar", "change the hosts through the owner"
	case suggest.KeptSharedSidecar:
		return "Sidecar affects other proxies", readDetails
	case suggest.KeptMissingInput:
		return "incomplete input", readDetails
	case suggest.KeptUnsafe:
		return "failed verification", readDetails
	case suggest.KeptNotWritable:
		return "--update cannot write it", readDetails
	}
	return string(k.Reason), readDetails
}

// keptImports returns the sizes after the plan, if the report leads with it.
func keptImports(r *suggest.Report) []suggest.KeptImports {
	if LeadsWithPlan(r) {
		return r.Plan.KeptImports
	}
	return r.KeptImports
}

// listedKeptImports omits, by default, the workloads without running pods, which hold no saving back.
func (r *suggestPage) listedKeptImports() []suggest.KeptImports {
	return slices.DeleteFunc(slices.Clone(keptImports(r.Report)), func(k suggest.KeptImports) bool { return k.Bytes == 0 && !r.all })
}

// printKeptImports shows what holds the saving back.
func (r *suggestPage) printKeptImports(p *textui.Printer) {
	kept := r.listedKeptImports()
	if len(kept) == 0 {
		return
	}
	shown := min(len(kept), max(r.rows, keptRows))
	rows := [][]string{{"KEEPS IMPORTS", "RECEIVES", "REASON", "REMEDY"}}
	for i := range shown {
		reason, remedy := keptTexts(&kept[i])
		rows = append(rows, []string{kept[i].Namespace, textui.Bytes(kept[i].Bytes), reason, remedy})
	}
	p.Blank()
	p.AnnotatedTable(rows)
	printOmitted(p, len(kept)-shown)
}

func keptSection(r *suggest.Report) htmlreport.Section {
	table := htmlreport.NewTable("Namespaces that keep their imports", "Namespace", "Receives", "Reason", "Remedy", "Workloads")
	for _, k := range keptImports(r) {
		reason, remedy := keptTexts(&k)
		table.Add(htmlreport.Text(k.Namespace), htmlreport.Bytes(k.Bytes), htmlreport.Text(reason), htmlreport.Text(remedy),
			htmlreport.Text(textui.Examples(k.Workloads, fewNames)))
	}
	return table.Section("")
}
