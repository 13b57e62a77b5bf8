package accept_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
)

const currentHeader = "apiVersion: mesh-audit/v1alpha2\nkind: AcceptedChange\nreason: Retired.\n"

const thirdHeader = "apiVersion: mesh-audit/v1alpha3\nkind: AcceptedChange\nreason: Retired.\n"

const header = "apiVersion: mesh-audit/v1alpha1\nkind: AcceptedChange\nreason: Retired.\n"

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                                 "a.yaml:1: the file is empty",
		"- a":                              "a.yaml:1: expected a mapping",
		header:                             "a.yaml:1: the file accepts nothing",
		header + "requests: [":             "not valid YAML",
		header + "requests: a":             "a.yaml:4: requests must be a list",
		header + "reason: Again.":          "a.yaml:4: reason is set more than once",
		header + "---\n" + header:          "a.yaml:5: the file must contain only one",
		header + "unanalyzed: [{}]":        "a.yaml:4: each unanalyzed entry must be a string",
		header + "withoutProxy: [a]":       "a.yaml:4: each withoutProxy entry",
		header + "requests:\n- {}":         "a.yaml:5: each request needs a host",
		header + "requests:\n- host: a:80": "a.yaml:5: each request needs a host",
		header + "requests:\n- host: a\n  port: 0":     "a.yaml:6: port must be",
		header + "requests:\n- host: a\n  path:":       "a.yaml:6: path must be",
		header + "requests:\n- host: a\n  method: [A]": "a.yaml:6: method must be",
		header + "requests:\n- host: a\n  from: web":   "a.yaml:6: from must be",
		header + "requests:\n- host: a\n  only: []":    "a.yaml:6: only must be",
		strings.Replace(header, "Retired.", "' '", 1):  "a.yaml:3: reason must explain",
		strings.Replace(header, "Accepted", "", 1):     "a.yaml:2: kind must be",
	} {
		if _, err := accept.Parse("a.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestParseErrorsOfCurrentVersion(t *testing.T) {
	for text, want := range map[string]string{
		header + "growth: [{measure: proxy, bytes: 1}]":                    "a.yaml:1: apiVersion must be mesh-audit/v1alpha3",
		strings.Replace(header, "alpha1", "alpha4", 1):                     "a.yaml:1: apiVersion must be mesh-audit/v1alpha3",
		currentHeader + "ceilings: [{bytes: 1}]":                           "a.yaml:1: apiVersion must be mesh-audit/v1alpha3",
		thirdHeader + "ceilings:\n- bytes: 1kB":                            "a.yaml:5: bytes must be",
		thirdHeader + "ceilings: [{bytes: 1, environments: []}]":           "a.yaml:4: environments must be",
		thirdHeader + "growth: [{measure: total, bytes: 1, baseBytes: 0}]": "a.yaml:4: baseBytes must be",
		currentHeader + "growth: [{bytes: 1}]":                             "a.yaml:4: measure must be",
		currentHeader + "growth:\n- measure: total\n  bytes: 1kB":          "a.yaml:6: bytes must be",
		currentHeader + "growth: [{measure: total, bytes: 1, causes: []}]": "a.yaml:4: causes must be",
		currentHeader + "edits: [{name: a}]":                               "a.yaml:4: each edit needs",
		currentHeader + "edits: [{name: a, digests: [b]}]":                 "a.yaml:1: the file accepts nothing",
	} {
		if _, err := accept.Parse("a.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestGrowthEntryCoversOnlyItsOwnPart(t *testing.T) {
	for entry, want := range map[string]int64{
		"measure: proxy, bytes: 1200":                                   1200,
		"measure: proxy, bytes: 1000":                                   1000,
		"measure: proxy, bytes: 600}, {measure: proxy, bytes: 500":      1100,
		"measure: proxy, bytes: 1000, causes: [StatefulSet/data/kafka]": 1000,
		"measure: proxy, bytes: 900, causes: [StatefulSet/data/kafka]":  900,
		"measure: proxy, bytes: 1200, causes: [StatefulSet/data/other]": 0,
		"measure: proxy, bytes: 1200, namespaces: [shop]":               1200,
		"measure: proxy, bytes: 1200, namespaces: [data]":               0,
		"measure: newProxy, bytes: 1200":                                0,
	} {
		d := &result.Diff{
			Inputs: []result.Input{
				{ID: "i1", Head: result.Ref{Kind: "StatefulSet", Namespace: "data", Name: "kafka"}},
				{ID: "i2", Head: result.Ref{Kind: "ServiceEntry", Namespace: "data", Name: "mail"}},
			},
			Overruns: []result.Overrun{{
				Measure: result.MeasureProxy, Workload: "shop/web", Bytes: result.Growth{Base: 5000, Head: 6200},
				BytesByInput: map[string]int64{"i1": 1000, "i2": 200},
			}},
		}
		file, err := accept.Parse("a.yaml", []byte(currentHeader+"growth: [{"+entry+"}]"))
		if err != nil {
			t.Fatal(err)
		}
		accept.Apply(d, []*accept.File{file}, filepath.ToSlash)
		if got := d.Overruns[0].AcceptedBytes; got != want {
			t.Errorf("%s: covers %d bytes, want %d", entry, got, want)
		}
	}
}

func TestEntriesMustCoverEverything(t *testing.T) {
	for entries, want := range map[string]bool{
		"{host: cart}": true, "{host: CART, port: 80, path: /api, from: shop/*}": true,
		"{host: cart, from: shop/web}, {host: cart, from: shop/pay}":                        true,
		"{host: cart, path: /api/a}, {host: cart, method: PUT}, {host: cart, method: POST}": true,
		"{host: '*'}": false, "{host: cart, port: 81}": false, "{host: cart, path: /api/a}": false, "{host: cart, from: shop/web}": false,
		"{host: cart, from: sho/*}": false, "{host: cart, path: /api/a}, {host: cart, method: POST}": false,
		"{host: cart, only: [/api/a, POST /api/b, PUT /api/b], from: [shop/web, shop/pay], outcome: 503 NoCluster}": true,
		"{host: cart, only: [/api/a, /api/b]}": true, "{host: cart, only: [/api]}": false, "{host: cart, only: [/api/a, POST /api/b]}": false,
		"{host: cart, only: [/api/a x-debug=1, /api/b]}": false, "{host: cart, outcome: 503 NoCluster for 10%}": false,
		"{host: cart, outcome: routed to web}": false, "{host: cart, allowed: 'paths=[/health]'}": false,
		// The first request stands for every method.
		"{host: cart, method: GET}, {host: cart, path: /api/b}": false,
	} {
		d := &result.Diff{
			ClientGroups: []result.ClientGroup{{ID: "c1", Clients: []string{"shop/pay@east", "shop/web"}}},
			Calls: []result.CallChange{{Fate: result.CallFails, Host: "cart", ClientGroup: "c1", Requests: []result.AffectedRequest{
				{Call: result.Call{Port: 80, Method: "GET", Path: "/api/a"}},
				{Call: result.Call{Port: 80, Method: "POST", Path: "/api/b"}, Methods: []string{"POST", "PUT"}},
			}}},
		}
		d.Calls[0].After = result.Outcome{Status: 503, Reason: "NoCluster", Share: 1}
		file, err := accept.Parse("a.yaml", []byte(header+"requests: ["+entries+"]"))
		if err != nil {
			t.Fatal(err)
		}
		if accept.Apply(d, []*accept.File{file}, filepath.ToSlash); want != (d.Calls[0].Accepted != nil) {
			t.Errorf("%s: accepted is %v, want %v", entries, !want, want)
		}
	}
}

func TestFileNames(t *testing.T) {
	dir := t.TempDir()
	for _, c := range [][2]string{
		{"../Retire: the cart!", "retire-the-cart.yaml"}, {"Retire the cart", "retire-the-cart-2.yaml"}, {"폐기", "change.yaml"},
		{strings.Repeat("word ", 50), strings.Repeat("word-", 11) + "word.yaml"},
	} {
		name, err := (&accept.File{Reason: c[0], Unanalyzed: []accept.Name{{Text: "a"}}}).Write(dir)
		if _, statErr := os.Stat(name); err != nil || statErr != nil || name != filepath.Join(dir, c[1]) {
			t.Errorf("%q: wrote %s (%v), want %s", c[0], name, err, c[1])
		}
	}
}

// FuzzParse checks that a file means the same after it is written again.
func FuzzParse(f *testing.F) {
	f.Add(header + "requests:\n- {host: a, port: 80, path: /a, method: GET, from: a/b}\nunanalyzed: [a]\nwithoutProxy: [a/*]")
	f.Add(header + "environments: [a]\nrequests: [{host: a, only: [/], outcome: b}]\nunanalyzed: [{name: a, message: b}]\nrejected: [a]")
	f.Add(currentHeader + "growth: [{measure: proxy, bytes: 9, causes: [a], namespaces: b}]\nedits: [{name: a, digests: [0123, 1e5]}]")
	f.Add(thirdHeader + "ceilings: [{bytes: 9, environments: a}]\ngrowth: [{measure: total, bytes: 1, baseBytes: 2}]")
	f.Add(thirdHeader + "requests: [{host: a, from: [a/b, (potential clients)]}]")
	withoutLines := func(file *accept.File) *accept.File {
		for i := range file.Ceilings {
			file.Ceilings[i].Line = 0
		}
		for i := range file.Growth {
			file.Growth[i].Line = 0
		}
		for i := range file.Requests {
			file.Requests[i].Line = 0
		}
		for _, names := range [][]accept.Name{file.Unanalyzed, file.WithoutProxy, file.Rejected, file.Environments, file.Inputs} {
			for i := range names {
				names[i].Line = 0
			}
		}
		return file
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, err := accept.Parse("a.yaml", []byte(text))
		if err != nil {
			return
		}
		written, err := file.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if again, err := accept.Parse("a.yaml", written); err != nil || !reflect.DeepEqual(withoutLines(again), withoutLines(file)) {
			t.Errorf("%q became %q: %v", text, written, err)
		}
	})
}
