package pushes_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
)

// reconnecting returns the log of some pods whose connections end after an age, with gRPC's jitter. The first ones end within spread.
func reconnecting(workload string, pods int, age, spread, length time.Duration) string {
	var text strings.Builder
	random, start := rand.New(rand.NewPCG(uint64(pods), 1)), time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC)
	for pod := range pods {
		node := fmt.Sprintf("%s-%d.%[1]s", workload, pod)
		for at := random.Float64() * float64(spread); at < float64(length); at += (0.9 + 0.2*random.Float64()) * float64(age) {
			stamp := start.Add(time.Duration(at)).Format(time.RFC3339Nano)
			fmt.Fprintf(&text, "%s\tinfo\tdelta\tADS: \"10.0.0.1:4000\" %s-7 terminated\n", stamp, node)
			stamp = start.Add(time.Duration(at) + time.Millisecond).Format(time.RFC3339Nano)
			fmt.Fprintf(&text, "%s\tinfo\tdelta\tCDS: PUSH request for node:%s resources:1 size:10.0kB\n", stamp, node)
		}
	}
	return text.String()
}

func TestScheduledReconnections(t *testing.T) {
	const (
		scheduled = "Reconnections at the maximum connection age"
		minute    = time.Minute
	)
	healthy := func(age, length time.Duration) string {
		return reconnecting("cart", 40, age, age, length) + reconnecting("web", 9, age, age, length)
	}
	const job = "2026-03-01T00:00:00.1Z\tinfo\tdelta\tCDS: PUSH request for node:report-1.batch resources:1 size:10.0kB\n" +
		"2026-03-01T00:00:00.6Z\tinfo\tdelta\tADS: \"10.0.0.1:4000\" report-1.batch-7 terminated\n"
	usual := healthy(30*minute, 180*minute)
	for name, test := range map[string]struct {
		log  string
		want []string
	}{
		"hours":       {usual, []string{scheduled}},
		"minutes":     {healthy(30*minute, 6*minute), []string{scheduled}},
		"shorter age": {healthy(10*minute, 60*minute), []string{scheduled}},
		"loop":        {usual + reconnecting("mail", 1, minute/6, 0, 180*minute), []string{"Reconnections of pod mail/mail-0", scheduled}},
		"back-off":    {usual + reconnecting("mail", 4, 5*minute, minute, 180*minute), []string{scheduled, "Reconnections of mail/mail"}},
		"short Job":   {job, []string{"Connections from new pods of batch/report"}},
		"storm":       {reconnecting("cart", 40, 30*minute, minute/10, minute), []string{"Reconnections of cart/cart"}},
	} {
		log := &pushlog.Log{}
		err := log.Read("log", strings.NewReader(test.log))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, c := range pushes.New(log, nil).Report(nil).Causes {
			got = append(got, c.Name)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
