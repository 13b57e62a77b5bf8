package plugin_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/report"
)

// describeDiff runs a diff command. It returns the headline, one line for each changed request and
// then the text report. The lines let tests of the analysis match a request, its client, both
// outcomes and the cause with one pattern, whatever the layout of the report:
//
//	[fails] GET http://srv/ from a/web-0 and 2 others; 1 similar BEFORE → AFTER because Service a/srv (f.yaml:3) removed
func describeDiff(t *testing.T, args ...string) (status int, description, stderr string) {
	t.Helper()
	status, out, stderr := run(t, append(slices.Clone(args), "-o", "json")...)
	d := &result.Diff{}
	if err := json.Unmarshal([]byte(out), d); err != nil {
		t.Fatalf("exit code %d: %v\n%s", status, err, stderr)
	}
	var text strings.Builder
	if err := report.Diff(&text, d, report.DiffOptions{Width: 10000}); err != nil {
		t.Fatal(err)
	}
	headline, _, _ := strings.Cut(text.String(), "\n")
	text.Reset()
	text.WriteString(headline + "\n")
	for i := range d.Calls {
		c := &d.Calls[i]
		fmt.Fprintf(&text, "[%s] %s %s %s → %s because %s\n",
			c.Fate, describeRequest(&c.Call), describeClient(c), c.Before.Text, c.After.Text, describeCauses(d, c))
	}
	if d.Result == result.GatePassed {
		d.Gates, d.Result = nil, "" // the report of a pass omits the proxy configuration
	}
	if err := report.Diff(&text, d, report.DiffOptions{Width: 10000, All: slices.Contains(args, "--all")}); err != nil {
		t.Fatal(err)
	}
	return status, text.String(), stderr
}

func describeRequest(c *result.Call) string {
	text := c.Protocol + "://" + c.Host
	if c.Port != map[string]int{"http": 80, "https": 443, "grpcs": 443}[c.Protocol] {
		text += fmt.Sprintf(":%d", c.Port)
	}
	text += c.Path
	if strings.HasPrefix(c.Protocol, "http") {
		text = c.Method + " " + text
	}
	for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
		text += fmt.Sprintf(" -H '%s: %s'", name, c.Headers[name])
	}
	if c.Client != "" {
		text += " --client " + c.Client
	}
	return text
}

func describeClient(c *result.CallChange) string {
	text := "from " + c.From.Namespace + "/" + c.From.Name
	if c.From.Kind == result.Router {
		text = "at gateway " + c.From.Namespace + "/" + c.From.Name
	} else if c.From.Name == "" {
		text = "in plaintext"
	}
	if c.Callers == 2 {
		text += " and 1 other"
	} else if c.Callers > 2 {
		text += fmt.Sprintf(" and %d others", c.Callers-1)
	}
	if c.Alike > 0 {
		text += fmt.Sprintf("; %d similar", c.Alike)
	}
	return text
}

func describeCauses(d *result.Diff, c *result.CallChange) string {
	var causes []string
	for _, id := range c.Causes {
		in := d.Inputs[slices.IndexFunc(d.Inputs, func(in result.Input) bool { return in.ID == id })]
		ref := in.Ref()
		text := fmt.Sprintf("%s %s (%s) %s", ref.Kind, strings.TrimPrefix(ref.Namespace+"/"+ref.Name, "/"), ref.Source, in.Change)
		separator := ": "
		for _, f := range in.Fields {
			text += separator + f.Path + ": " + cmp.Or(f.Before, "unset") + " → " + cmp.Or(f.After, "unset")
			separator = "; "
		}
		causes = append(causes, text)
	}
	if c.Together {
		return strings.Join(causes, " and ")
	}
	return strings.Join(causes, " or ")
}
