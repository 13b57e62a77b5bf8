package report

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// VerifyOptions say how a verification is shown.
type VerifyOptions struct {
	All   bool // every row
	Color bool // escape codes for a terminal
	Width int  // columns to wrap text at; 0 means no limit
}

// How much the first screen lists.
const (
	equalRows       = 20 // proxies that are equal
	detailedProxies = 5  // proxies that differ, with what differs
	detailedRows    = 50 // differences of one of them
	asideLines      = 5  // why proxies could not be read, or not compared in all
)

// Verify writes which proxies match the prediction, and how the others differ.
func Verify(out io.Writer, v *result.Verification, o VerifyOptions) error {
	w := textui.New(out, o.Width, o.Color)
	t := v.Totals
	w.Paragraph(fmt.Sprintf("%s: %d equal%s, %d different%s",
		count(t.Proxies, "proxy", "proxies"), t.Equal, inPart(v), t.Differ, unreadText(t.Unread)))
	printGaps(w, failedDownloads(v.Gaps), o.All)
	if t.Proxies == 0 {
		return w.Err()
	}
	types, titles := result.CommonTypes, []string{"PROXY", "LDS", "RDS", "CDS", "EDS"}
	if slices.ContainsFunc(v.Proxies, func(p result.Verified) bool {
		return slices.ContainsFunc(p.Types, func(t result.VerifiedType) bool { return t.Type == "wds" })
	}) {
		types, titles = slices.Concat(types, []string{"wds", "wads"}), append(titles, "WDS", "WADS")
	}
	rows := [][]string{append(titles, "PREDICTED", "ACTUAL", "RESULT", "SOURCE")}
	left := 0
	for i := range v.Proxies {
		p := &v.Proxies[i]
		if !o.All && p.Equal && len(rows) > equalRows {
			left++
			continue
		}
		if p.Unread == "" {
			rows = append(rows, verifiedRow(p, types))
		}
	}
	if len(rows) > 1 {
		w.Blank()
		w.Table(rows)
	}
	if left > 0 {
		w.Text(fmt.Sprintf("... and %d more proxies that match the prediction (use --all to list)", left))
	}
	asides(w, unreadProxies(v), o, textui.Error, "with other read errors")
	asides(w, equalProxies(v), o, textui.Warning, "with other notes")
	shown := 0
	for i := range v.Proxies {
		p := &v.Proxies[i]
		if p.Equal || p.Unread != "" {
			continue
		}
		if shown++; shown > detailedProxies && !o.All {
			continue
		}
		verifiedDetails(w, p, o)
	}
	if rest := shown - detailedProxies; rest > 0 && !o.All {
		w.Blank()
		w.Text(fmt.Sprintf("... and %s with differences (use --all to list)", count(rest, "more proxy", "more proxies")))
	}
	return w.Err()
}

// aside is what is said of a proxy beside its row.
type aside struct {
	proxy *result.Verified
	text  string
}

// unreadProxies are those of which the actual config could not be read, with why.
func unreadProxies(v *result.Verification) (out []aside) {
	for i := range v.Proxies {
		if p := &v.Proxies[i]; p.Unread != "" {
			out = append(out, aside{p, "not read: " + p.Unread})
		}
	}
	return out
}

// equalProxies says of equal proxies what was not compared, and what their Envoys
// do or refused.
func equalProxies(v *result.Verification) (out []aside) {
	for i := range v.Proxies {
		p := &v.Proxies[i]
		if !p.Equal {
			continue
		}
		why := map[string][]string{}
		var reasons []string
		for _, t := range p.NotCompared() {
			if why[t.NotCompared] == nil {
				reasons = append(reasons, t.NotCompared)
			}
			why[t.NotCompared] = append(why[t.NotCompared], t.Type)
		}
		for _, reason := range reasons {
			out = append(out, aside{p, strings.Join(why[reason], ", ") + " not compared: " + reason})
		}
		for _, text := range p.May {
			out = append(out, aside{p, "note: " + text})
		}
	}
	return out
}

// asides writes a line for each or, on the first screen, one for all proxies of
// which the same is to be said; more says of what further ones there are.
func asides(w *textui.Printer, list []aside, o VerifyOptions, style textui.Style, more string) {
	also := map[string]int{}
	var lines []aside
	for _, a := range list {
		key := a.inGeneral()
		if _, said := also[key]; said && !o.All {
			also[key]++
			continue
		}
		also[key] = 0
		lines = append(lines, a)
	}
	if len(lines) > 0 {
		w.Blank()
	}
	left := 0
	for i, a := range lines {
		others := also[a.inGeneral()]
		if i >= asideLines && !o.All {
			left += 1 + others
			continue
		}
		of := a.proxy.Namespace + "/" + result.InCluster(a.proxy.Name, a.proxy.Cluster)
		if others > 0 {
			of += fmt.Sprintf(" and %d more", others)
		}
		label, text, _ := strings.Cut(a.text, ": ")
		w.Headline(style, label+":", text+" ("+of+")")
	}
	if left > 0 {
		w.Text(fmt.Sprintf("... and %s %s (use --all to list)", count(left, "more proxy", "more proxies"), more))
	}
}

// ownIDs are what in a text is of one pod or connection only: hashes and UIDs.
var ownIDs = regexp.MustCompile(`[0-9a-f]{8,}(-[0-9a-f]{4,})*`)

// inGeneral is what is said, in words that are the same for another proxy of which
// the same is said.
func (a aside) inGeneral() string {
	p := a.proxy
	text := strings.NewReplacer(p.Namespace+"/"+p.Name, "POD", p.Name, "POD", `namespace "`+p.Namespace+`"`, "NAMESPACE").Replace(a.text)
	return ownIDs.ReplaceAllString(text, "ID")
}

// inPart says of how many equal proxies only a part was compared.
func inPart(v *result.Verification) string {
	n := 0
	for i := range v.Proxies {
		if p := &v.Proxies[i]; p.Equal && len(p.NotCompared()) > 0 {
			n++
		}
	}
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d partially compared)", n)
}

func unreadText(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(", %d not read", n)
}

func verifiedRow(p *result.Verified, types []string) []string {
	row := []string{p.Namespace + "/" + result.InCluster(p.Name, p.Cluster)}
	for _, t := range types {
		row = append(row, typeCell(p, t))
	}
	predicted, actual := "-", "-"
	if p.Bytes != nil {
		predicted, actual = bytesText(p.Bytes.Predicted), bytesText(p.Bytes.Actual)
	}
	return append(row, predicted, actual, verifiedWord(p), p.Actual)
}

// typeCell is the number of resources, both numbers where they are not equal.
func typeCell(p *result.Verified, xdsType string) string {
	for i := range p.Types {
		t := &p.Types[i]
		switch {
		case t.Type != xdsType:
			continue
		case t.NotCompared != "":
			return "-"
		case t.Predicted != t.Actual:
			return fmt.Sprintf("%d≠%d", t.Predicted, t.Actual)
		}
		return strconv.Itoa(t.Actual)
	}
	return "0"
}

func verifiedWord(p *result.Verified) string {
	switch {
	case !p.Equal:
		return "differs"
	case len(p.NotCompared()) > 0:
		return "equal (partial)"
	}
	return "equal"
}

// verifiedDetails lists what of a proxy is not as predicted.
func verifiedDetails(w *textui.Printer, p *result.Verified, o VerifyOptions) {
	name := result.InCluster(p.Name, p.Cluster)
	w = w.Section(fmt.Sprintf("%s/%s (%s) compared with %s", p.Namespace, name, proxyKindText(p.Kind), p.Actual))
	rows := [][]string{{"TYPE", "DIFFERENCE", "NAME", "DETAIL"}}
	for i := range p.Types {
		rows = append(rows, differenceRows(&p.Types[i])...)
	}
	if rest := len(rows) - 1 - detailedRows; rest > 0 && !o.All {
		rows = rows[:detailedRows+1]
		defer w.Text(fmt.Sprintf("... and %d more differences (use --all to list)", rest))
	}
	if len(rows) > 1 {
		w.Table(rows)
	}
	for i := range p.Types {
		if t := &p.Types[i]; t.NotCompared != "" {
			w.Text(t.Type + " not compared: " + t.NotCompared)
		}
	}
	if p.Bytes != nil && !p.Bytes.Within {
		w.Text(fmt.Sprintf("configuration size in bytes: %d predicted, %d actual", p.Bytes.Predicted, p.Bytes.Actual))
	}
	if len(p.May) > 0 {
		causes := w.Section("Possible causes")
		for _, text := range p.May {
			causes.Text(text)
		}
	}
}

func differenceRows(t *result.VerifiedType) [][]string {
	if t.NotCompared != "" {
		return nil
	}
	var rows [][]string
	for _, r := range t.Inactive {
		rows = append(rows, []string{t.Type, r.State, r.Name, r.Detail})
	}
	for _, name := range t.Missing {
		rows = append(rows, []string{t.Type, "missing", name, "predicted, but not present on the proxy"})
	}
	for _, name := range t.Extra {
		rows = append(rows, []string{t.Type, "extra", name, "present on the proxy, but not predicted"})
	}
	for i := range t.Differing {
		d := &t.Differing[i]
		for j := range d.Missing {
			rows = append(rows, []string{t.Type, "part missing", d.Name, partText(&d.Missing[j])})
		}
		for j := range d.Extra {
			rows = append(rows, []string{t.Type, "part extra", d.Name, partText(&d.Extra[j])})
		}
		for _, s := range d.Settings {
			text := fmt.Sprintf("%s: %s predicted, %s actual", s.Name, cmp.Or(s.Predicted, "none"), cmp.Or(s.Actual, "none"))
			rows = append(rows, []string{t.Type, "value", d.Name, text})
		}
	}
	for _, r := range t.Resized {
		rows = append(rows, []string{t.Type, "bytes", r.Name, fmt.Sprintf("%d bytes predicted, %d bytes actual", r.Predicted, r.Actual)})
	}
	return rows
}

// partText shows the canonical form of a part.
func partText(p *result.Part) string {
	var words []string
	add := func(name, value string) { words = append(words, name+" "+value) }
	if p.Name != "" {
		add("virtual host", p.Name)
	}
	if len(p.Matches) > 0 {
		add("routes", strings.Join(p.Matches, ", "))
	}
	if p.Match != nil {
		add("chain", cmp.Or(*p.Match, "(matches all)"))
	}
	if p.Type != "" {
		add("type", p.Type)
	}
	if hasRule(p) {
		words = append(words, ruleName(p))
	}
	if len(p.Domains) > 0 {
		add("domains", strings.Join(p.Domains, ","))
	}
	if len(p.To) > 0 {
		add("to", strings.Join(p.To, ","))
	}
	if p.Endpoints != nil {
		words = append(words, count(*p.Endpoints, "endpoint", "endpoints"))
	}
	if p.Hosts != nil {
		words = append(words, count(*p.Hosts, "host", "hosts"))
	}
	return strings.Join(words, ", ")
}
