package groundtruth

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/plugin"
)

const (
	checkedDays    = 120
	outagesPerTeam = 3
	// stoppedDays is the shortest pause that ends an old failure. The metrics of a shorter one equal those of a quiet day.
	stoppedDays = 2
	// An omitted ServiceEntry has the port of the first address. No service has the port of the second.
	omittedAddress = "203.0.113.9:443"
	noiseAddress   = "198.51.100.7:8125"
	// plainPort is that of an omitted ServiceEntry that adds no route, TLS or endpoint.
	plainPort = 8443
)

// checkStart returns noon of day 0, so that the data of a check ends on the current date, and has not expired.
func checkStart(today int) time.Time {
	return now.Truncate(24*time.Hour).Add(12*time.Hour).AddDate(0, 0, -today)
}

// outage is a client's attempts to use a host that its Sidecar omits.
type outage struct {
	host       string
	last       int
	fails      schedule
	isRepaired bool // the Sidecar imports the host after the last day. Otherwise, the client gives up.
}

// team is a namespace with one client. An old workload shows that the namespace is scraped.
type team struct {
	client       *workload
	registryOnly bool
	deployed     int // the client's first day
	sidecarDay   int // negative if the Sidecar is older than the data
	podDays      int
	outages      []outage
	// noise is a failure that the Sidecar has not caused. online is a working call to the internet.
	noise, online schedule
	// vendor is a failing call on plainPort to a host outside the mesh, which has two new addresses on every day.
	vendor    schedule
	unscraped schedule
	// onlyClientUnscraped is true if the rest of the namespace is scraped on every day.
	onlyClientUnscraped bool
}

func newHealthyTeam(d dice, i int) *team {
	return &team{
		client: &workload{namespace: fmt.Sprint("team", i), name: fmt.Sprint("web", i)}, registryOnly: d.chance(50),
		sidecarDay: -100, podDays: 1 + d.IntN(30), noise: never, online: never, vendor: never, unscraped: never,
	}
}

// newTeamWithQuietDay has an old daily failure that skips a day, which can be next to a gap in the metrics. A new outage can follow.
func newTeamWithQuietDay(d dice, i int) *team {
	t := newHealthyTeam(d, i)
	first := 0
	if d.chance(50) {
		t.sidecarDay = 10 + d.IntN(10)
		first = t.sidecarDay - 1 - d.IntN(8)
	}
	quiet := max(t.sidecarDay, 1) + 1 + d.IntN(40)
	resumed := quiet + 1
	if d.chance(50) {
		resumed += 1 + d.IntN(12)
		t.unscraped = repeating(quiet+1, resumed-1, 1)
	}
	last := pick(d, []int{resumed + d.IntN(20), checkedDays})
	t.noise = repeating(first, quiet-1, 1).or(repeating(resumed, last, 1))
	t.outages = []outage{{externalHost(0), checkedDays, repeating(last+1+stoppedDays, checkedDays, 1), false}}
	return t
}

func newTeam(d dice, i int) *team {
	t := newHealthyTeam(d, i)
	quietUntil := 8 // a week of data separates a new weekly failure from an old one
	switch d.IntN(7) {
	case 0: // as old as the data
		last := pick(d, []int{10 + d.IntN(20), checkedDays})
		t.noise = repeating(0, last, 1)
		quietUntil = last + 1 + stoppedDays
	case 1:
		t.noise = repeating(d.IntN(7), checkedDays, 7)
		quietUntil = 15
	case 2: // older than the Sidecar
		t.sidecarDay = 10 + d.IntN(10)
		last := pick(d, []int{t.sidecarDay + d.IntN(20), checkedDays})
		t.noise = repeating(t.sidecarDay-1-d.IntN(8), last, 1)
		quietUntil = last + 1 + stoppedDays
	case 3:
		t.deployed = 10 + d.IntN(20)
		quietUntil = t.deployed
	case 4:
		first := 15 + d.IntN(80)
		t.unscraped = repeating(first, first+d.IntN(12), 1)
		t.onlyClientUnscraped = d.chance(70)
		if d.chance(50) {
			t.noise = repeating(0, checkedDays, 1)
			return t
		}
	case 5:
		if !t.registryOnly { // its responses would hide an outage from the metrics
			t.online = repeating(d.IntN(checkedDays), checkedDays, pick(d, []int{1, 7, 30}))
			return t
		}
	}
	for n := range d.IntN(outagesPerTeam + 1) {
		first := quietUntil + pick(d, []int{0, d.IntN(6), d.IntN(30)})
		last := first + pick(d, []int{d.IntN(3), d.IntN(25), checkedDays})
		t.outages = append(t.outages, outage{externalHost(n), last, repeating(first, last, pick(d, []int{1, 1, 7})), d.chance(50)})
		quietUntil = last + 2
	}
	return t
}

func externalHost(n int) string { return fmt.Sprintf("api%d.example.com", n) }

func (t *team) fails(day int) bool {
	return slices.ContainsFunc(t.outages, func(o outage) bool { return o.fails(day) })
}

// expectation returns whether the check must report the client. isCertain is false if the metrics cannot show that.
func (t *team) expectation(today int, withLogs bool) (isReported, isCertain bool) {
	lastScraped := today
	for t.unscraped(lastScraped) {
		lastScraped--
	}
	if t.noise(today) && t.fails(today) != t.fails(today-1) { // the two look like one failure, or like the noise alone
		return false, false
	}
	// Only a log, or a day before the Sidecar, shows that noise is no outage.
	isNoiseExplained := t.sidecarDay > 0 || withLogs && lastScraped == today
	return t.fails(lastScraped) || t.noise(lastScraped) && !isNoiseExplained, true
}

// chart has one column for each day.
func (t *team) chart(today int) string {
	row := func(on schedule) (text string) {
		for day := range today + 1 {
			text += map[bool]string{true: "x", false: "."}[on(day)]
		}
		return text
	}
	return fmt.Sprintf("outages   %s\nnoise     %s\nunscraped %s\nthe client began on day %d, and its Sidecar on day %d",
		row(t.fails), row(t.noise), row(t.unscraped), t.deployed, t.sidecarDay)
}

func (t *team) manifests(today int, annotation string) string {
	hosts := []string{"./*"}
	for _, o := range t.outages {
		if o.isRepaired && today > o.last {
			hosts = append(hosts, "external/"+o.host)
		}
	}
	policy := ""
	if t.registryOnly {
		policy = "outboundTrafficPolicy: {mode: REGISTRY_ONLY}"
	}
	namespace := t.client.namespace
	text := meshtest.Namespaces(namespace) + meshtest.Workload{Name: namespace + "/old"}.String() +
		meshtest.Object("Service", namespace+"/old", "selector: {app: old}, ports: [{name: http, port: 80}]")
	if today >= t.deployed {
		text += meshtest.Workload{Name: t.client.String()}.String()
	}
	if today < t.sidecarDay {
		return text
	}
	created := "creationTimestamp: " + checkStart(today).AddDate(0, 0, t.sidecarDay).Format(time.RFC3339)
	object := meshtest.Object("Sidecar", namespace+"/default", policy, "egress: [{hosts: ["+strings.Join(hosts, ", ")+"]}]")
	return text + strings.Replace(meshtest.Annotated(object, annotation), "metadata: {", "metadata: {"+created+", ", 1)
}

func (t *team) cluster() string {
	if t.registryOnly {
		return "BlackHoleCluster"
	}
	return "PassthroughCluster"
}

func (t *team) addMetrics(f *trafficFile) {
	scraped := schedule(func(day int) bool { return !t.unscraped(day) })
	f.addProxy(&workload{namespace: t.client.namespace, name: "old"}, scraped.or(func(int) bool { return t.onlyClientUnscraped }))
	scraped = scraped.and(repeating(t.deployed, checkedDays, 1))
	f.addProxy(t.client, scraped)
	f.addSeries(t.client, meshtest.ServiceHost(t.client.namespace+"/old"), scraped)
	sent := t.noise.or(t.online).or(t.vendor).or(t.fails)
	unnamed := labels{"request_protocol": "tcp", "destination_service_name": t.cluster()}
	f.addSeries(t.client, "unknown", scraped.and(sent.inPodsOf(t.podDays)), unnamed)
	f.addSeries(t.client, "unknown", scraped.and(sent.inPodsOf(t.podDays)), unnamed, activity(savedtraffic.Measured))
	f.addSeries(t.client, "unknown", scraped.and(sent), unnamed, activity(savedtraffic.Sent))
	f.addSeries(t.client, "unknown", scraped.and(t.online), unnamed, activity(savedtraffic.Answered))
	for _, o := range t.outages {
		if o.isRepaired {
			f.addSeries(t.client, o.host, scraped.and(repeating(o.last+1, checkedDays, 1)), labels{"request_protocol": "tcp"})
		}
	}
}

// log returns the access log of two days. A proxy without a listener for a port logs no server name.
func (t *team) log(today int) (text string) {
	for day := today - 1; day <= today; day++ {
		add := func(on schedule, address string, bytesBack int) {
			if on(day) {
				text += fmt.Sprintf(`[pod/%s-7c5d9b8f6-m4w8z/istio-proxy] [%s] "- - -" 0 - - - "-" 27 %d 18 - "-" "-" "-" "-" "-" `+
					"%s - %s 10.8.0.5:39998 - -\n",
					t.client.name, checkStart(today).AddDate(0, 0, day).Format(time.RFC3339), bytesBack, t.cluster(), address)
			}
		}
		add(t.fails, omittedAddress, 0)
		add(t.noise, noiseAddress, 0)
		add(t.vendor, fmt.Sprintf("198.18.0.%d:%d", day, plainPort), 0)
		add(t.vendor, fmt.Sprintf("198.18.1.%d:%d", day, plainPort), 0)
		add(t.online, "192.0.2.10:443", 500)
		add(repeating(today-1, today-1, 1), "192.0.2.11:80", 500) // shows that the log covers a day
	}
	return text
}

// checkReport is the part of the JSON report that the test reads.
type checkReport struct {
	Signs struct {
		Unnamed []struct {
			Client, Address string
			Candidates      []string
		}
		Annotations []struct{ Namespace, Line string }
	}
}

// runDailyCheck takes the annotations of the Sidecars by namespace.
func runDailyCheck(t *testing.T, teams []*team, today int, withLogs bool, annotations map[string]string) (int, checkReport) {
	manifests := meshtest.MeshConfig("") + meshtest.Object("ServiceEntry", "external/plain",
		fmt.Sprintf("hosts: [plain.example.com], resolution: DNS, ports: [{name: tls, number: %d, protocol: TLS}]", plainPort))
	for n := range outagesPerTeam {
		manifests += meshtest.Object("ServiceEntry", fmt.Sprint("external/api", n),
			"hosts: ["+externalHost(n)+"], resolution: DNS, ports: [{name: tls, number: 443, protocol: TLS}]",
			"endpoints: [{address: tunnel.example.com}]")
	}
	metrics := &trafficFile{start: checkStart(today), today: today}
	log := ""
	for _, one := range teams {
		manifests += one.manifests(today, annotations[one.client.namespace])
		one.addMetrics(metrics)
		if !one.unscraped(today) {
			log += one.log(today)
		}
	}
	args := []string{"suggest", "--check", "-o", "json", "-f", save(t, "mesh.yaml", manifests)}
	args = append(args, "--traffic", save(t, "traffic.json", string(metrics.Bytes())))
	if withLogs && log != "" {
		args = append(args, "--traffic", save(t, "access.log", log))
	}
	status, stdout, stderr := run(t, args...)
	var report checkReport
	err := json.Unmarshal([]byte(stdout), &report)
	if err != nil {
		t.Fatal(err, stderr)
	}
	return status, report
}

// checkDay compares the reported clients with the truth, and checks that the printed annotations make the check pass.
func checkDay(t *testing.T, teams []*team, today int, withLogs bool) (failing, healthy int) {
	status, report := runDailyCheck(t, teams, today, withLogs, nil)
	findings := map[string]int{}
	for _, u := range report.Signs.Unnamed {
		findings[u.Client]++
		if u.Address != "" && (u.Address != omittedAddress || len(u.Candidates) == 0) {
			t.Errorf("day %d: want the omitted address and its candidates, got %+v", today, u)
		}
	}
	for _, one := range teams {
		isReported, isCertain := one.expectation(today, withLogs)
		switch got := findings[one.client.String()]; {
		case !isCertain:
		case isReported && got == 1:
			failing++
		case !isReported && got == 0:
			healthy++
		default:
			t.Errorf("day %d, logs %t: %s has %d findings, but its outage is %t\n%s",
				today, withLogs, one.client, got, isReported, one.chart(today))
		}
	}
	if (status == plugin.ExitOK) != (len(findings) == 0) {
		t.Errorf("day %d: exit code %d for %v", today, status, findings)
	}
	annotations := map[string]string{}
	for _, a := range report.Signs.Annotations {
		annotations[a.Namespace] = a.Line
	}
	if status, report := runDailyCheck(t, teams, today, withLogs, annotations); status != plugin.ExitOK {
		t.Errorf("day %d, logs %t: exit code %d after the acknowledgments: %+v", today, withLogs, status, report.Signs)
	}
	return failing, healthy
}

// checkAcknowledgments carries the printed annotations from day to day, for clients whose vendor is down or blocked on purpose.
// On the last day, each of them has an outage on another port.
func checkAcknowledgments(t *testing.T, d dice) {
	const teamCount, firstDay, lastDay = 6, 20, 28
	var teams []*team
	for i := range teamCount {
		one := newHealthyTeam(d, i)
		one.registryOnly = i%2 == 0
		one.vendor = repeating(firstDay+d.IntN(3), checkedDays, pick(d, []int{1, 1, 3}))
		one.outages = []outage{{externalHost(0), checkedDays, repeating(lastDay, checkedDays, 1), false}}
		teams = append(teams, one)
	}
	annotations := map[string]string{}
	alarms := map[string]int{}
	for today := firstDay; today < lastDay; today++ {
		status, report := runDailyCheck(t, teams, today, true, annotations)
		if status != plugin.ExitOK && len(report.Signs.Annotations) == 0 {
			t.Errorf("day %d: exit code %d without an annotation", today, status)
		}
		for _, a := range report.Signs.Annotations {
			annotations[a.Namespace] = a.Line
			alarms[a.Namespace]++
		}
	}
	status, report := runDailyCheck(t, teams, lastDay, true, annotations)
	addresses := map[string][]string{}
	for _, u := range report.Signs.Unnamed {
		addresses[u.Client] = append(addresses[u.Client], u.Address)
	}
	for _, one := range teams {
		want := 0 // no import can repair passthrough traffic to the vendor
		if one.registryOnly {
			want = 2
		}
		namespace := one.client.namespace
		if strings.Count(annotations[namespace], "MA3008") != want || alarms[namespace] > want {
			t.Errorf("%s failed on %d days, and needs %q; want %d entries", one.client, alarms[namespace], annotations[namespace], want)
		}
		if got := addresses[one.client.String()]; status == plugin.ExitOK || !slices.Equal(got, []string{omittedAddress}) {
			t.Errorf("the outage of %s has exit code %d and the addresses %q", one.client, status, got)
		}
	}
}

// Failing traffic fails the check until it stops, is repaired or is acknowledged, unless it is older than the Sidecar.
func TestCheckingRule(t *testing.T) {
	const teamCount, quietTeamCount, interval = 40, 10, 11
	failing, healthy := 0, 0
	forEachSeed(t, meshtest.Seeds(1, 12), func(t *testing.T, d dice) {
		var teams []*team
		for i := range teamCount {
			teams = append(teams, newTeam(d, i))
		}
		firstCheck := 14 + d.IntN(interval)
		for i := range quietTeamCount {
			teams = append(teams, newTeamWithQuietDay(d, teamCount+i))
		}
		withFixedClock(t, func(t *testing.T) {
			for today := firstCheck; today <= checkedDays; today += interval {
				failed, passed := checkDay(t, teams, today, today%2 == 0)
				failing += failed
				healthy += passed
			}
			checkAcknowledgments(t, d)
		})
	})
	t.Logf("%d outages and %d healthy clients", failing, healthy)
	if min(failing, healthy) < teamCount/2 {
		t.Error("the histories must include both kinds")
	}
}
