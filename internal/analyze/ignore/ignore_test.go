package ignore

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	probe := Entry{Client: "shop/web", Destination: "db.data", Reason: "probe"}
	rule := Entry{Rules: []string{"MA1003"}}
	for text, want := range map[string][]Entry{
		"MA3008: known":                                       {{Rules: []string{"MA3008"}}},
		"MA1003, MA1015: a; MA3008 is related":                {{Rules: []string{"MA1003", "MA1015"}}},
		"MA3008 shop/web to DB.data: probe":                   {probe},
		"MA1003: a; MA3008 shop/web to db.data: probe":        {rule, probe},
		"MA3008 shop/web to db.data: probe, MA1003: a":        {probe, rule},
		"  MA3008 shop/web to db.data: probe\r\nMA1003: a\n":  {probe, rule},
		"sidecar-cuts-used-host shop/web to db.data: probe":   {probe},
		"MA3008 shop/web to [fd00::1]:514: syslog, see: wiki": {{Client: "shop/web", Destination: "[fd00::1]:514", Reason: "syslog, see: wiki"}},
		"MA3008 shop/web to 10.0.0.1:514":                     {{Invalid: true}},
		"MA3008 shop/web to unknown:\nMA1003: a":              {{Invalid: true}, rule},
		"MA3008 shop/web to db.data until 2026-02-30: a":      {{Invalid: true}},
		"MA3008 shop/web to db.data until May: a":             {{Invalid: true}},
		"MA3008 shop/web: probe":                              {{Invalid: true}},
		"MA3008 web to db.data: probe":                        {{Invalid: true}},
		"MA3008 to db.data: probe":                            {{Invalid: true}},
		"MA3008 shop/* to db.data: probe":                     {{Invalid: true}},
		"MA3008 shop/web to *: probe":                         {{Invalid: true}},
	} {
		if got := Parse(text); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}

func TestFind(t *testing.T) {
	const annotation = "MA3008: all; MA3008 shop/web to db.data: a; MA3008 shop/web to 10.0.0.1:514: b; MA3008 shop/scan to unknown: c"
	for _, c := range []struct {
		client, host string
		port         int
		want         string
	}{
		{"shop/web", "db.data.svc.cluster.local", 5432, "a"},
		{"shop/web", "db.data.example", 0, ""},
		{"shop/web", "10.0.0.1", 514, "b"},
		{"shop/web", "10.0.0.1", 80, ""},
		{"shop/web", Unknown, 0, ""},
		{"shop/scan", Unknown, 0, "c"},
		{"shop/scan", "db.data.svc.cluster.local", 0, ""},
	} {
		if e, found := Find(annotation, c.client, c.host, c.port, time.Time{}); e.Reason != c.want || found != (c.want != "") {
			t.Errorf("%+v: got %+v", c, e)
		}
	}
}

func TestEntryWithAnEnd(t *testing.T) {
	const annotation = "MA3008 shop/web to db.data:5432 until 2026-03-01: rolled back"
	midnight := time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC)
	for end, want := range map[time.Time]bool{midnight.AddDate(0, 0, -9): true, midnight: true, midnight.Add(time.Second): false, {}: false} {
		_, found := Find(annotation, "shop/web", "db.data", 5432, end)
		if found != want {
			t.Errorf("traffic until %s: got %t", end, found)
		}
	}
	if got := Append("", Parse(annotation)...); got != annotation {
		t.Errorf("a copy of the entry is %q", got)
	}
}

// FuzzAppend checks that the printed line works after any annotation, and keeps its traffic entries.
func FuzzAppend(f *testing.F) {
	f.Add("MA1003: a; MA3008 shop/web to db.data: probe")
	f.Add("MA3008 shop/web to db.data until 2026-03-01: rolled back")
	f.Fuzz(func(t *testing.T, annotation string) {
		added := Entry{Client: "a/b", Destination: Unknown, Reason: "c"}
		traffic := func(text string) []Entry {
			return slices.DeleteFunc(Parse(text), func(e Entry) bool { return e.Client == "" })
		}
		if got, want := traffic(Append(annotation, added)), append(traffic(annotation), added); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestRemoveKeepsOtherText(t *testing.T) {
	const text = "MA3008 shop/web to unknown: old"
	for annotation, want := range map[string]string{
		text:                                 "",
		text + "; MA1003: a":                 "MA1003: a",
		"MA1003: a; " + text + "; MA1015: b": "MA1003: a; MA1015: b",
		"MA1003: a\n" + text + "\nMA1015: b": "MA1003: a\nMA1015: b",
		text + " and still needed;":          text + " and still needed;",
	} {
		if got := Remove(annotation, Entry{Client: "shop/web", Destination: Unknown, Reason: "old"}); got != want {
			t.Errorf("%q: got %q, want %q", annotation, got, want)
		}
	}
}
