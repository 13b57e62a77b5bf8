package pushes_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

const (
	edit          = "ServiceEntry/shop/catalog.shop.svc.cluster.local" // resends all listeners and routes
	cartEndpoints = "Endpoints/" + cart
)

// activity changes a key at random times between two minutes of a log. A key that starts with "@" is a namespace in which pods start.
type activity struct {
	key                 string
	from, to, perMinute float64
}

func randomLog(t *testing.T, seed uint64, minutes float64, activities ...activity) *pushlog.Log {
	t.Helper()
	type event struct {
		minute float64
		key    string
	}
	random, events := rand.New(rand.NewPCG(seed, 1)), []event{{minute: 0}, {minute: minutes}}
	for _, a := range activities {
		for at := a.from + random.ExpFloat64()/a.perMinute; at < a.to; at += random.ExpFloat64() / a.perMinute {
			events = append(events, event{at, a.key})
		}
	}
	slices.SortFunc(events, func(a, b event) int { return cmp.Compare(a.minute, b.minute) })
	var text strings.Builder
	start, number := time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC), 100
	for i, e := range events {
		fmt.Fprint(&text, start.Add(time.Duration(e.minute*float64(time.Minute))).Format(time.RFC3339Nano), "\tinfo\tads\t")
		if namespace, isPod := strings.CutPrefix(e.key, "@"); isPod {
			fmt.Fprintf(&text, "CDS: PUSH request for node:report-%d.%s resources:1 size:100.0kB", i, namespace)
		} else if e.key != "" {
			number++
			fmt.Fprintf(&text, "Push debounce stable[%d] 1 for config %s: 1s since last change, 1s since last push, forced=false", number, e.key)
		}
		text.WriteByte('\n')
	}
	log := &pushlog.Log{}
	if err := log.Read("log", strings.NewReader(text.String())); err != nil {
		t.Fatal(err)
	}
	return log
}

// TestPresent has logs of 70 minutes, in which a pod also flaps all the time.
func TestPresent(t *testing.T) {
	c := demoMesh(t, "shop", audit.Options{Brief: true, Sizes: true})
	const edited, headless, pods = "Service shop/catalog", "Service data/kafka", "Service shop/cart"
	history := activity{"ServiceEntry/" + kafka, 0, 70, 2}
	var deployments []activity
	for minute := 2.0; minute < 70; minute += 7 {
		deployments = append(deployments, activity{edit, minute, minute + 0.1, 300})
	}
	for name, test := range map[string]struct {
		activities []activity
		minutes    float64 // 0 if the log has no clear change
		first      string
	}{
		"steady":                 {activities: []activity{history, {edit, 0, 70, 5}}},
		"deployments":            {activities: append(deployments, history)},
		"cheap change":           {activities: []activity{{edit, 0, 70, 30}, {cartEndpoints, 65, 70, 60}}},
		"incident":               {[]activity{history, {edit, 60, 70, 60}}, 10, edited},
		"start of an incident":   {[]activity{history, {edit, 68, 70, 60}}, 2, edited},
		"repaired":               {[]activity{{edit, 55, 66, 60}}, 4, pods},
		"repaired long ago":      {[]activity{{edit, 5, 20, 60}}, 30, pods},
		"one cause for another":  {[]activity{{edit, 0, 65, 30}, {history.key, 65, 70, 30}}, 5, headless},
		"Jobs start to dominate": {[]activity{{"@batch", 64, 70, 120}}, 6, "Connections from new pods of batch/report"},
	} {
		for seed := range uint64(meshtest.Seeds(3, 30)) {
			r := pushes.New(randomLog(t, seed, 70, append(test.activities, activity{cartEndpoints, 0, 70, 20})...), c).Report(nil)
			switch {
			case r.Seconds != 70*60:
				t.Errorf("%s, seed %d: the top-level fields cover %g seconds", name, seed, r.Seconds)
			case test.minutes == 0 && r.Recent == nil:
			case r.Recent == nil:
				t.Errorf("%s, seed %d: no recent period", name, seed)
			case math.Abs(r.Recent.Seconds-60*test.minutes) > 30 || r.Recent.Causes[0].Name != test.first:
				t.Errorf("%s, seed %d: the last %g seconds have %+v", name, seed, r.Recent.Seconds, r.Recent.Causes[0])
			case r.Recent.Pushes+r.Earlier.Pushes != r.Pushes:
				t.Errorf("%s, seed %d: %d and %d pushes are not %d", name, seed, r.Recent.Pushes, r.Earlier.Pushes, r.Pushes)
			}
		}
	}
}

func TestSavingsReferToThePresent(t *testing.T) {
	c := demoMesh(t, "shop", audit.Options{Brief: true, Sizes: true})
	w := pushes.New(randomLog(t, 1, 30, activity{edit, 0, 25, 60}, activity{cartEndpoints, 0, 30, 20}), c)
	if costliest := w.Costliest(0.05); len(costliest) != 1 || costliest[0].Name != "cart" {
		t.Errorf("got %v, want only the Service", costliest)
	}
	if warnings := w.Warnings(); len(warnings) != 1 || !strings.Contains(warnings[0], "last 5 minutes") {
		t.Errorf("got %q", warnings)
	}
}

func TestWithoutMesh(t *testing.T) {
	log := randomLog(t, 1, 70, activity{cartEndpoints, 0, 70, 20}, activity{edit, 65, 70, 60}, activity{"@batch", 0, 70, 1})
	r := pushes.New(log, nil).Report(nil)
	if !r.WithoutMesh || r.Causes[0].Name != "Service shop/cart" || !r.Causes[0].Unpriced || len(r.Warnings) > 0 {
		t.Errorf("got %+v", r)
	}
	if r.Recent == nil || r.Recent.Causes[0].Name != "Service shop/catalog" {
		t.Errorf("got %+v", r.Recent)
	}
	jobs := causeOf(t, r, "Connections from new pods of batch/report")
	if jobs.EachBytes != 100_000 || r.Logged.RequestedBytes != int64(jobs.Changes)*100_000 {
		t.Errorf("got %+v and %+v, want the logged 100 kB for each", jobs, r.Logged)
	}
}

func TestShortLivedResourcesWithoutMesh(t *testing.T) {
	log := slices.Repeat([]string{"1 VirtualService/shop/cart 1 forced=false", "1 " + cartEndpoints + " 1 forced=false"}, 4)
	for i := range 30 {
		log = append(log, fmt.Sprintf("1 VirtualService/shop/pr-%d 1 forced=false", i))
	}
	r := reportOf(t, nil, log...)
	if got := r.Causes[0]; len(r.Causes) != 3 || got.Name != "VirtualService shop/* (30)" || got.PerMinute != 30 || got.Missing != 0 {
		t.Errorf("got %+v", r.Causes)
	}
	if got := causeOf(t, r, "Service shop/cart"); !strings.Contains(got.Why, "unknown") {
		t.Errorf("the Service might be headless, but got %+v", got)
	}
}
