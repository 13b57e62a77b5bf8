package suggest

import (
	"fmt"
	"slices"
)

// WarningKind decides where the text report prints a warning.
type WarningKind int

// The kinds of warnings.
const (
	MightOmitHost WarningKind = iota // the Sidecars might omit a host in use
	Remark                           // no host is at risk
	KeepsImports                     // Report.KeptImports has the same workloads
	Detail                           // it explains a count in TrafficSummary, and needs no action
)

// WarningsOf returns the warnings of one kind. A warning that a caller adds to the report counts as MightOmitHost.
func (r *Report) WarningsOf(kind WarningKind) []string {
	return slices.DeleteFunc(slices.Clone(r.Warnings), func(text string) bool { return r.warningKinds[text] != kind })
}

func (r *Report) addWarning(kind WarningKind, text string) {
	if slices.Contains(r.Warnings, text) {
		return
	}
	if r.warningKinds == nil {
		r.warningKinds = map[string]WarningKind{}
	}
	r.warningKinds[text] = kind
	r.Warnings = append(r.Warnings, text)
}

// warnf warns that the Sidecars might omit a host in use.
func (r *invocation) warnf(format string, args ...any) { r.warnAs(MightOmitHost, format, args...) }

// remarkf adds a warning that puts no host at risk.
func (r *invocation) remarkf(format string, args ...any) { r.warnAs(Remark, format, args...) }

func (r *invocation) warnAs(kind WarningKind, format string, args ...any) {
	r.report.addWarning(kind, fmt.Sprintf(format, args...))
}

// unlessForced returns the kind of a warning about hosts that the Sidecars keep, but that --force lets them omit.
func (r *invocation) unlessForced(kind WarningKind) WarningKind {
	if r.Force {
		return MightOmitHost
	}
	return kind
}
