package htmlreport

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

func render(t *testing.T, p *Page) string {
	t.Helper()
	var out strings.Builder
	if err := p.Write(&out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestEveryFieldIsEscaped(t *testing.T) {
	const name = `"></script><marquee>`
	table := NewTable(name, name, name)
	table.Add(Text(name), Number(1, name))
	p := &Page{Command: name, Subject: name, Input: name, Verdict: Message{Label: name, Text: name}, Next: name}
	p.Stats = []Stat{{Label: name, Value: name}}
	p.NextCommand = name
	p.Digests = []Digest{{Title: name, Lines: []Message{{Label: name, Text: name}}, Section: name}}
	table.Add(Abbreviated("others", []string{name}), Number(2, name))
	names := []string{name}
	p.Add(Section{
		Title: name, Text: name, Tables: []*Table{table}, Listings: []Listing{{Title: name, Code: name}},
		Charts: []Chart{{Title: name, Finding: name, Treemap: &Tile{Name: name}, Graph: []Link{{Target: name, Path: names}}}},
		Groups: []Group{{Cause: name, Items: []Item{{
			Finding: textui.Finding{Headline: name}, Rows: []AccessRow{{name, name, name}}, Request: name, Before: names, After: names,
			Lists: []List{{name, names}},
		}}}},
		Findings: []textui.Finding{{Label: name, Headline: name, Location: name, Notes: []textui.Note{{Label: name, Text: name, Code: name}}}},
	})
	page := render(t, p)
	if strings.Contains(page, "<marquee") || strings.Count(page, "</script>") != 3 || !strings.Contains(page, "<td>&#34;&gt;&lt;/script&gt;") {
		t.Error("a name became markup")
	}
}

func TestOmittedRowsAreCounted(t *testing.T) {
	table := NewTable("Numbers", "N")
	for i := range maxRows + 3 {
		table.Add(Int(i))
	}
	p := &Page{}
	p.Add(table.Section(""), NewTable("Empty").Section(""))
	if page := render(t, p); len(p.Sections) != 1 || !strings.Contains(page, ">4,999</table>") || !strings.Contains(page, ">3 more rows") {
		t.Errorf("want one section that ends at row 4,999 and counts 3 more; got %d sections", len(p.Sections))
	}
}

func TestSizeChanges(t *testing.T) {
	got := SizeChanges([]SizeChange{{"a", 1, 100, 200}, {"b", 1, 100, 20}, {"b", 3, 200, 100}, {"same", 9, 5, 5}}).Charts[0].Changes
	if want := []SizeChange{{"b", 4, 175, 80}, {"a", 1, 100, 200}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAbbreviatedCellsShareTheirLists(t *testing.T) {
	most := []string{"d", "a", "b"}
	table := NewTable("Clients", "Names")
	table.Add(Abbreviated("3 workloads (a, ...)", most))
	table.Add(Abbreviated("3 workloads (a, ...)", most))
	table.Add(Abbreviated("a, b", []string{"a", "b"}))
	table.Add(Abbreviated("b and 1 more", []string{"b", "c"}))
	want := &NameLists{Names: []string{"a", "b", "c", "d"}, Ranges: [][][2]int{{{0, 1}, {3, 3}}, {{1, 2}}}}
	if got := table.Lists(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
