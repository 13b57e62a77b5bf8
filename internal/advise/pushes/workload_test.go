package pushes_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/hostcost"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

const (
	kafka = "data/kafka.data.svc.cluster.local"
	cart  = "shop/cart.shop.svc.cluster.local"
)

func demoMesh(t *testing.T, name string, o audit.Options) *audit.Computation {
	t.Helper()
	m, err := (&input.Options{Demo: name, Notef: func(string, ...any) {}}).Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c, err := audit.Compute(m.Snapshot, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func reportOf(t *testing.T, c *audit.Computation, entries ...string) *pushes.Report {
	t.Helper()
	return pushes.New(logOf(t, entries...), c).Report(nil)
}

// logOf returns a log of one minute. An entry is either "EVENTS KEY KEYS FLAG" for a push, or a message that starts with "!".
func logOf(t *testing.T, entries ...string) *pushlog.Log {
	t.Helper()
	start := time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC)
	text, number := start.Format(time.RFC3339)+"\n", 100
	for i, entry := range entries {
		message, isMessage := strings.CutPrefix(entry, "!")
		if !isMessage {
			var key, flag string
			var events, keys int
			if _, err := fmt.Sscan(entry, &events, &key, &keys, &flag); err != nil {
				t.Fatal(err)
			}
			if keys > 1 {
				key += fmt.Sprintf(" and %d more configs", keys-1)
			}
			number++
			message = fmt.Sprintf("Push debounce stable[%d] %d for config %s: 1s since last change, 1s since last push, %s",
				number, events, key, flag)
		}
		text += start.Add(time.Duration(i)*time.Second).Format(time.RFC3339) + " info ads " + message + "\n"
	}
	log := &pushlog.Log{}
	if err := log.Read("log", strings.NewReader(text+start.Add(time.Minute).Format(time.RFC3339)+"\n")); err != nil {
		t.Fatal(err)
	}
	return log
}

func causeOf(t *testing.T, r *pushes.Report, name string) pushes.Cause {
	t.Helper()
	i := slices.IndexFunc(r.Causes, func(c pushes.Cause) bool { return c.Name == name })
	if i < 0 {
		t.Fatalf("no cause %s in %+v", name, r.Causes)
	}
	return r.Causes[i]
}

func TestCounts(t *testing.T) {
	c := demoMesh(t, "shop", audit.Options{Brief: true, Sizes: true})
	var allEndpoints int64
	for _, g := range c.Audit.Groups {
		allEndpoints += int64(g.Proxies) * g.Bytes.EDS
	}
	hosts := demoMesh(t, "shop", audit.Options{})
	price := func(key string) int64 {
		host := key[strings.IndexByte(key, '/')+1:]
		return hostcost.Of(hosts.Audit, hosts.Mesh(), host, hostxds.NewReader(hosts.Audit, host).Of).PushBytes
	}
	for name, test := range map[string]struct {
		log     []string
		cause   string
		changes float64
		each    int64
	}{
		"one name for three keys": {[]string{"3 Endpoints/" + cart + " 3 forced=false"}, "Service shop/cart", 3, price(cart)},
		"headless, by either key": {
			[]string{"2 Endpoints/" + kafka + " 2 forced=false", "2 ServiceEntry/" + kafka + " 2 forced=false",
				"1 ServiceEntry/" + kafka + " 1 forced=false"},
			"Service data/kafka", 3, price(kafka),
		},
		"legacy endpoints": {
			[]string{"1 ServiceEntry/" + cart + " 1 full=false", "3 ServiceEntry/" + cart + " 2 full=true"}, "Service shop/cart", 3, price(cart),
		},
		"legacy headless": {[]string{"2 ServiceEntry/" + kafka + " 1 full=true"}, "Service data/kafka", 1, price(kafka)},
		"Secret alone":    {[]string{"1 Secret/a/b 1 forced=false", "1 Endpoints/" + cart + " 1 forced=false"}, "Secret a/b", 1, 0},
		"Secret with endpoints": {
			[]string{"2 Secret/a/b 2 forced=false", "1 Endpoints/" + cart + " 1 forced=false"}, "Secret a/b", 2, allEndpoints,
		},
		"debug lines": {
			[]string{"!push triggered configs=[Secret/a/b] reasons=[secret]", "2 Endpoints/" + cart + " 2 forced=false",
				"!push triggered configs=[Secret/a/b] reasons=[secret]", "1 Secret/a/b 1 forced=false"},
			"Secret a/b", 2, allEndpoints / 2,
		},
		"forced":       {[]string{"1 Namespace//a 1 forced=true"}, "Full push (Namespace)", 1, c.Audit.Mesh.Totals.Bytes},
		"unknown kind": {[]string{"1 Novelty/a/b 1 forced=false"}, "Novelty a/b", 1, 0},
	} {
		got := causeOf(t, reportOf(t, c, test.log...), test.cause)
		if got.Changes != test.changes || got.PerMinute != test.changes || max(got.EachBytes-test.each, test.each-got.EachBytes) > 1 {
			t.Errorf("%s: got %+v, want %g changes of %d bytes", name, got, test.changes, test.each)
		}
	}
}

func TestOnePushSendsAtMostEverything(t *testing.T) {
	c := demoMesh(t, "shop", audit.Options{Brief: true, Sizes: true})
	r := reportOf(t, c, "50 ServiceEntry/"+cart+" 50 forced=false")
	if want := c.Audit.Mesh.Totals.Bytes / 60; max(r.BytesPerSecond-want, want-r.BytesPerSecond) > 1 {
		t.Errorf("got %d bytes per second, want %d", r.BytesPerSecond, want)
	}
}

func TestMissingResourcesAreMerged(t *testing.T) {
	c := demoMesh(t, "shop", audit.Options{Brief: true, Sizes: true})
	r := reportOf(t, c, "1 ServiceEntry/shop/job-1.shop.svc.cluster.local 1 forced=false",
		"1 ServiceEntry/shop/job-2.shop.svc.cluster.local 1 forced=false", "1 VirtualService/new/route 1 forced=false")
	var listenersAndRoutes int64
	for _, g := range c.Audit.Groups {
		if c.Audit.ScopeByID(g.Scope).By.IsZero() {
			listenersAndRoutes += int64(g.Proxies) * (g.Bytes.LDS + g.Bytes.RDS)
		}
	}
	for name, missing := range map[string]int{"Service shop/* (2)": 2, "VirtualService new/route": 1} {
		if got := causeOf(t, r, name); got.Missing != missing || got.EachBytes < listenersAndRoutes || !strings.Contains(got.Why, "like a new") {
			t.Errorf("got %+v, want at least %d bytes each", got, listenersAndRoutes)
		}
	}
}

// TestHeadlineScalesToTheMesh has a pod with 9 of the demo's 27 proxies.
func TestHeadlineScalesToTheMesh(t *testing.T) {
	r := reportOf(t, demoMesh(t, "shop", audit.Options{Brief: true, Sizes: true}), "1 VirtualService/shop/storefront 1 forced=false",
		"!XDS: Pushing Services:18 ConnectedEndpoints:9", "!LDS: PUSH for node:a.b resources:1 removed:0 size:4.0MB",
		"!CDS: PUSH request for node:c.b resources:1 removed:0 size:2.0MB")
	connecting := causeOf(t, r, "Connections from new pods of b/c")
	if r.BytesPerSecond != 3*6e6/60 || connecting.BytesPerSecond != 3*2e6/60 || connecting.PerMinute != 3 {
		t.Errorf("got %d bytes per second and %+v", r.BytesPerSecond, connecting)
	}
	if !slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.HasPrefix(w, "The causes add up to") }) {
		t.Errorf("the estimate is a third of the logged total, but the warnings are %q", r.Warnings)
	}
}

// TestBriefPrices compares the prices in a brief audit with those in a detailed one, which diff uses.
func TestBriefPrices(t *testing.T) {
	for _, name := range []string{"shop", "gateway-api", "ambient"} {
		detailed := demoMesh(t, name, audit.Options{Details: true})
		var log []string
		for _, o := range detailed.Audit.Objects {
			if o.Kind == "HTTPRoute" {
				log = append(log, "1 VirtualService/"+o.Namespace+"/"+o.Name+"~0~istio-autogenerated-k8s-gateway 1 forced=false")
			} else if slices.Contains([]string{"VirtualService", "DestinationRule", "Sidecar", "PeerAuthentication"}, o.Kind) {
				log = append(log, "1 "+o.Kind+"/"+o.Namespace+"/"+o.Name+" 1 forced=false")
			}
		}
		brief := reportOf(t, demoMesh(t, name, audit.Options{Brief: true, Sizes: true}), log...)
		for _, want := range reportOf(t, detailed, log...).Causes {
			if got := causeOf(t, brief, want.Name); !reflect.DeepEqual(got, want) || got.Missing > 0 || got.Object.Source == (result.Source{}) {
				t.Errorf("%s: got %+v, want %+v with a location", name, got, want)
			}
		}
	}
}
