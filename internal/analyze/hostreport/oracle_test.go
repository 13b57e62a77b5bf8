package hostreport_test

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/analyze/hostreport"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// recording is what istiod's generator sent to the proxies of a mesh.
type recording struct {
	IstioVersion string
	Proxies      []recordedProxy
	Unstable     []struct{ Namespace, Proxy string } // istiod does not send them the same resources every time

	unused map[string]bool // see unusedVirtualHosts
}

type recordedProxy struct {
	Namespace, Name string
	Resources       result.Resources
}

// sent is what a recording has for one proxy and host.
type sent struct {
	clusters, missing []string
	virtualHosts      int
}

// unusedVirtualHosts returns the virtual hosts on port 80 whose host has only other ports. The recorded clusters show most ports.
// The recorded manifests add those without a cluster, as of a hidden or ExternalName Service.
func (r *recording) unusedVirtualHosts(m *mesh.Mesh) map[string]bool {
	manifests := m.Snapshot
	unused := map[string]bool{}
	addPort := func(host string, port int) {
		if _, isSeen := unused[host+":80"]; !isSeen || port == 80 {
			unused[host+":80"] = port != 80
		}
	}
	for i := range r.Proxies {
		for _, cluster := range r.Proxies[i].Resources.CDS {
			name := envoy.ParseClusterName(cluster.Name)
			addPort(name.Host, name.Port)
		}
	}
	for _, svc := range manifests.Services {
		if !m.Views[0].Selected(svc.Namespace) {
			continue
		}
		for _, port := range svc.Spec.Ports {
			addPort(meshtest.ServiceHost(svc.Namespace+"/"+svc.Name), int(port.Port))
		}
	}
	for _, entry := range manifests.ServiceEntries {
		if !m.Views[0].Reads(&entry.Meta) {
			continue
		}
		for _, host := range entry.Spec.GetHosts() {
			for _, port := range entry.Spec.GetPorts() {
				addPort(host, int(port.GetNumber()))
			}
		}
	}
	for _, vs := range manifests.VirtualServices { // a gateway's host has no port in the mesh
		for _, host := range vs.Spec.GetHosts() {
			gateways := vs.Spec.GetGateways()
			if len(gateways) > 1 && slices.Contains(gateways, "mesh") {
				addPort(host, 0)
			}
		}
	}
	return unused
}

func (p *recordedProxy) sentFor(host string, unused map[string]bool) (s sent) {
	isOfHost := func(cluster string) bool { return envoy.ParseClusterName(cluster).Host == host }
	for _, cluster := range p.Resources.CDS {
		if isOfHost(cluster.Name) {
			s.clusters = append(s.clusters, cluster.Name)
		}
	}
	for _, r := range slices.Concat(p.Resources.RDS, p.Resources.LDS) {
		for _, part := range r.Parts {
			isForHost := slices.ContainsFunc(append([]string{part.Name}, part.Domains...), func(domain string) bool {
				withoutPort, _, _ := strings.Cut(domain, ":")
				return strings.EqualFold(withoutPort, host)
			})
			if part.Match == nil && (isForHost || slices.ContainsFunc(part.To, isOfHost)) {
				s.virtualHosts++
			}
			if r.Name == "80" && unused[part.Name] { // a gateway's route configurations have other names
				continue
			}
			for _, target := range part.To {
				cluster := strings.TrimPrefix(target, "cluster ")
				if isOfHost(cluster) && !strings.Contains(cluster, " ") && !slices.Contains(s.clusters, cluster) {
					s.missing = append(s.missing, cluster)
				}
			}
		}
	}
	slices.Sort(s.missing)
	s.missing = slices.Compact(s.missing)
	return s
}

func unzip(t *testing.T, file string) []byte {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	reader, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(reader)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func predict(t *testing.T, manifests, version string) *audit.Computation {
	t.Helper()
	files := load.Options{Filenames: []string{"mesh.yaml"}, Tree: fstest.MapFS{"mesh.yaml": {Data: []byte(manifests)}}}
	options := input.Options{Options: files, Istiod: input.Istiod{Version: version}, Notef: t.Logf, Loaded: func(*load.Result) {}}
	in, err := options.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	computed, err := audit.Compute(in.Snapshot, hostreport.Options())
	if err != nil {
		t.Fatal(err)
	}
	return computed
}

func hostsOf(m *mesh.Mesh) (hosts []string) {
	for _, view := range m.Views {
		for _, svc := range view.Services {
			hosts = append(hosts, svc.Host)
		}
		for _, vs := range view.VirtualServices {
			hosts = append(hosts, vs.Spec.GetHosts()...)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// TestAnswersEqualIstiods asks about every host of the recorded meshes. Only thorough runs read every mesh.
func TestAnswersEqualIstiods(t *testing.T) {
	files, err := filepath.Glob("../../../testdata/oracle/*/*.json.gz")
	if err != nil || len(files) < 300 {
		t.Fatalf("%d recordings, %v", len(files), err)
	}
	for i := 0; i < len(files); i += int(meshtest.Seeds(12, 1)) {
		name := strings.TrimSuffix(files[i], ".json.gz")
		t.Run(filepath.Base(filepath.Dir(name))+"/"+filepath.Base(name), func(t *testing.T) {
			t.Parallel()
			var want recording
			if err := json.Unmarshal(unzip(t, name+".json.gz"), &want); err != nil {
				t.Fatal(err)
			}
			want.Proxies = slices.DeleteFunc(want.Proxies, func(p recordedProxy) bool {
				return slices.Contains(want.Unstable, struct{ Namespace, Proxy string }{p.Namespace, p.Name})
			})
			computed := predict(t, string(unzip(t, name+".yaml.gz")), meshtest.RecordedRelease(want.IstioVersion))
			want.unused = want.unusedVirtualHosts(computed.Mesh())
			reporter := hostreport.New(computed)
			for _, spelling := range hostsOf(computed.Mesh()) {
				host, found := reporter.Find(spelling)
				if !found || !strings.EqualFold(host, spelling) {
					t.Fatalf("%s means %q", spelling, host)
				}
				checkReport(t, reporter.Report(host), &want, computed.Mesh())
			}
			checkEnvoyNames(t, reporter, &want)
			if len(want.Proxies) > 0 {
				checkExplainedClusters(t, computed.Mesh(), &want.Proxies[i%len(want.Proxies)], &want)
			}
		})
	}
}

func checkReport(t *testing.T, report *result.HostReport, want *recording, m *mesh.Mesh) {
	t.Helper()
	rows := map[string]*result.HostGroup{}
	for i := range report.Groups {
		for _, proxy := range report.Groups[i].Proxies {
			rows[proxy] = &report.Groups[i]
		}
	}
	hasService := func(view *mesh.View) bool {
		return slices.ContainsFunc(view.ServicesByHost(report.Host), func(svc *mesh.Service) bool { return svc.Resolution != mesh.Alias })
	}
	needsCluster := !slices.ContainsFunc(m.Views, func(view *mesh.View) bool { return !hasService(view) })
	for i := range want.Proxies {
		p := &want.Proxies[i]
		row, s := rows[p.Namespace+"/"+p.Name], p.sentFor(report.Host, want.unused)
		if row == nil {
			t.Fatalf("%s: no row has %s/%s", report.Host, p.Namespace, p.Name)
		}
		isEnvoy := len(p.Resources.CDS) > 0
		for fact, agrees := range map[string]bool{
			"clusters":         row.Counts.CDS == len(s.clusters) && row.Receives.CDS > 0 == (len(s.clusters) > 0),
			"virtual hosts":    row.Receives.RDS > 0 == (s.virtualHosts > 0),
			"missing clusters": slices.Equal(row.MissingClusters, s.missing),
			"knows":            !isEnvoy || !needsCluster || row.Knows == (len(s.clusters) > 0),
			"reason":           row.Because.Text != "",
		} {
			if !agrees {
				t.Errorf("%s, %s/%s: wrong %s\nreport: %+v\nistiod: %+v", report.Host, p.Namespace, p.Name, fact, *row, s)
			}
		}
	}
}

// checkEnvoyNames asks about a sample of the clusters and listeners that istiod sent to any proxy.
func checkEnvoyNames(t *testing.T, reporter *hostreport.Reporter, want *recording) {
	t.Helper()
	const sampleSize = 20
	receivers := map[string][]string{} // by type and name
	for i := range want.Proxies {
		p := &want.Proxies[i]
		for xdsType, list := range map[string][]*result.Resource{"cds": p.Resources.CDS, "lds": p.Resources.LDS} {
			for _, r := range list {
				receivers[xdsType+" "+r.Name] = append(receivers[xdsType+" "+r.Name], p.Namespace+"/"+p.Name)
			}
		}
	}
	keys := slices.Sorted(maps.Keys(receivers))
	for i := 0; i < len(keys); i += 1 + len(keys)/sampleSize {
		_, name, _ := strings.Cut(keys[i], " ")
		reports, err := reporter.ReportName(name)
		if err != nil || len(reports) == 0 {
			t.Fatalf("%s: %d reports, %v", name, len(reports), err)
		}
		for _, report := range reports {
			for _, row := range report.Groups {
				isWrong := func(p recordedProxy) bool {
					proxy := p.Namespace + "/" + p.Name
					return slices.Contains(row.Proxies, proxy) && row.Knows != slices.Contains(receivers[report.Resource.Type+" "+name], proxy)
				}
				if row.Because.Text == "" || slices.ContainsFunc(want.Proxies, isWrong) {
					t.Errorf("%s: wrong row %+v", keys[i], row)
				}
			}
		}
	}
}

// checkExplainedClusters asks one proxy about a cluster that it has, and about one that only other proxies have.
func checkExplainedClusters(t *testing.T, m *mesh.Mesh, p *recordedProxy, want *recording) {
	t.Helper()
	asked := map[bool]string{}
	for i := range want.Proxies {
		for _, cluster := range want.Proxies[i].Resources.CDS {
			if len(p.Resources.CDS) > 0 && strings.HasPrefix(cluster.Name, "outbound|") {
				isSent := slices.ContainsFunc(p.Resources.CDS, func(r *result.Resource) bool { return r.Name == cluster.Name })
				asked[isSent] = cluster.Name
			}
		}
	}
	for isSent, cluster := range asked {
		answer, err := explain.Resource(m, p.Namespace, p.Name, cluster)
		if err != nil || answer.Outcome.Works != isSent {
			t.Errorf("explain %s/%s %s: %+v, %v; sent by istiod: %t", p.Namespace, p.Name, cluster, answer, err, isSent)
		}
	}
}
