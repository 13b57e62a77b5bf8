package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/textui"
)

// diffCalls is how many calls of each fate are shown unless all are asked for.
const diffCalls = 6

var fateTitles = map[result.CallFate]string{
	result.CallFails:     "New failures",
	result.CallUnjudged:  "Requests whose outcome cannot be predicted",
	result.CallPassedOn:  "New passthrough traffic (bypasses mesh routing and mTLS)",
	result.CallUncalled:  "Potential failures (no client is known to send these requests)",
	result.CallElsewhere: "Rerouted requests",
	result.CallWorks:     "Requests that now succeed",
}

// calls lists the requests whose outcome changes.
func (w *diffWriter) calls() {
	for _, fate := range result.CallFates {
		list := slices.DeleteFunc(slices.Clone(w.view.Calls), func(c result.CallChange) bool { return c.Fate != fate })
		if len(list) == 0 {
			continue
		}
		p := w.Section(fateTitles[fate])
		printFirst(p, list, w.o.All, diffCalls, func(c result.CallChange) {
			notes := w.view.callNotes(&c)
			if w.sharedCause == "" {
				notes = append(notes, textui.Note{Label: "cause", Text: w.view.causes(&c)})
			}
			if len(c.Why) > 0 && !c.Why[0].Object.IsZero() {
				notes = append(notes, textui.Note{Label: "detail", Text: causeText(c.Why[0])})
			}
			p.Headline(textui.Plain, "", requestText(&c.Call)+similarText(&c))
			p.Indent().Notes(notes...)
			p.Blank()
		})
	}
}

// causes tells by which changed inputs a call ends otherwise.
func (v *diffView) causes(c *result.CallChange) string {
	var inputs []*result.Input
	for _, id := range c.Causes {
		if in := v.inputs[id]; in != nil {
			inputs = append(inputs, in)
		}
	}
	if len(inputs) == 0 {
		return "unknown"
	}
	by := " or "
	if c.Together {
		by = " and "
	}
	return v.because(inputs, by)
}

func similarText(c *result.CallChange) string {
	if c.Alike == 0 {
		return ""
	}
	return fmt.Sprintf(" (+%d similar)", c.Alike)
}

// callNotes returns the client and both outcomes of a request, for every format.
func (v *diffView) callNotes(c *result.CallChange) []textui.Note {
	notes := []textui.Note{
		v.clientNote(c),
		{Label: "before", Text: withFlagName(c.Before.Text)},
		{Label: "after", Text: withFlagName(c.After.Text)},
	}
	if c.LostProtection != "" {
		notes = append(notes, textui.Note{Label: "risk", Text: c.LostProtection})
	}
	return notes
}

func (v *diffView) clientNote(c *result.CallChange) textui.Note {
	name := c.From.Namespace + "/" + v.clientName(c.From)
	switch {
	case c.From.Kind == result.Router && c.Callers > 1:
		return textui.Note{Label: "via", Text: fmt.Sprintf("gateway %s (%d pods)", name, c.Callers)}
	case c.From.Kind == result.Router:
		return textui.Note{Label: "via", Text: "gateway " + name}
	case c.From.Name == "":
		name = "clients without a sidecar (plaintext)"
	case c.From.Namespace == "": // the API server or Prometheus
		name = c.From.Name
	case c.Callers > 1:
		name = fmt.Sprintf("%d pods, including %s", c.Callers, name)
	}
	return textui.Note{Label: "from", Text: name}
}

// clientName prefers the workload to the pod, whose name may be synthesized.
func (v *diffView) clientName(client result.Caller) string {
	if client.Workload != "" {
		return result.InCluster(client.Workload, client.Cluster)
	}
	for i := range v.Groups {
		if g := &v.Groups[i]; g.Workload != "" && g.Namespace == client.Namespace && slices.Contains(g.Proxies, client.Name) {
			return workloadName(g)
		}
	}
	return client.Name
}

// requestText is a call as curl would take it.
func requestText(c *result.Call) string {
	if c.Protocol == "tcp" || c.Protocol == "tls" {
		return fmt.Sprintf("%s://%s:%d", c.Protocol, c.Host, c.Port)
	}
	port := fmt.Sprintf(":%d", c.Port)
	if c.Protocol == "http" && c.Port == 80 || (c.Protocol == "https" || c.Protocol == "grpcs") && c.Port == 443 {
		port = ""
	}
	text := fmt.Sprintf("%s %s://%s%s%s", c.Method, c.Protocol, c.Host, port, c.Path)
	if strings.HasPrefix(c.Protocol, "grpc") {
		text = strings.TrimPrefix(text, c.Method+" ")
	}
	names := make([]string, 0, len(c.Headers))
	for name, value := range c.Headers {
		names = append(names, fmt.Sprintf(" -H '%s: %s'", name, value))
	}
	slices.Sort(names)
	if c.Client != "" {
		names = append(names, " --client "+c.Client)
	}
	return text + strings.Join(names, "")
}
