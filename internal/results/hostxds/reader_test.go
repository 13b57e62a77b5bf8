package hostxds_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

func TestHasPart(t *testing.T) {
	for name, c := range map[string]struct {
		part result.Part
		want bool
	}{
		"domain":           {result.Part{Domains: []string{"API.example:80"}}, true},
		"longer domain":    {result.Part{Domains: []string{"api.example.org", "my-api.example"}}, false},
		"server name":      {result.Part{Match: new("sni:a.example,api.example transport:tls")}, true},
		"other match":      {result.Part{Match: new("app:api.example")}, false},
		"cluster":          {result.Part{To: []string{"cluster outbound|80|v1|api.example"}}, true},
		"longer cluster":   {result.Part{To: []string{"outbound|80||my-api.example"}}, false},
		"AUTO_PASSTHROUGH": {result.Part{To: []string{"cluster outbound_.80_._.api.example"}}, true},
		"inline route":     {result.Part{To: []string{"inline-route -> inbound-vip|80|http|api.example,redirect"}}, true},
		"shared listener":  {result.Part{To: []string{"rds 80"}}, false},
	} {
		if got := hostxds.HasPart(&c.part, "api.example"); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}

func TestReader(t *testing.T) {
	const host = "api.example"
	group := result.Group{
		Scope:     "s1",
		Resources: result.Resources{CDS: []*result.Resource{{Name: "inbound|80||", Service: host, Bytes: 1}}},
		Without:   result.Lists[string]{LDS: []string{"10.0.0.1_90"}},
		Resized:   result.Lists[result.Resized]{CDS: []result.Resized{{Name: "outbound|80||" + host, Bytes: 110}}},
	}
	a := &result.Audit{Scopes: []result.Scope{{ID: "s1", Resources: result.Resources{
		LDS: []*result.Resource{{Name: "10.0.0.1_90", Service: host, Bytes: 20}, {Name: "10.0.0.2_90", Service: host, Bytes: 30}},
		RDS: []*result.Resource{{Name: "80", Bytes: 900, Parts: []result.Part{
			{Domains: []string{host}, To: []string{"outbound|80||" + host, "mirror outbound|80|copy|" + host}, Bytes: 200},
			{Domains: []string{"other.example"}, To: []string{"outbound|80||other.example"}, Bytes: 250},
			{Domains: []string{"www.example"}, To: []string{"outbound|80|v2|" + host}, Bytes: 300},
		}}},
		CDS: []*result.Resource{{Name: "outbound|80||" + host, Service: host, Bytes: 100}},
		NDS: []*result.Resource{{Bytes: 15, Parts: []result.Part{{Names: []string{"a.example", host}, NameBytes: []int32{7, 8}}}}},
	}}}}
	config := hostxds.NewReader(a, host).Of(&group)
	if want := (result.XDS[int64]{LDS: 30, RDS: 200 + 300, CDS: 110, NDS: 8}); config.Bytes != want {
		t.Errorf("bytes %+v, want %+v", config.Bytes, want)
	}
	if want := (result.XDS[int]{LDS: 1, RDS: 2, CDS: 1, NDS: 1}); config.Counts != want {
		t.Errorf("counts %+v, want %+v", config.Counts, want)
	}
	if want := []string{"outbound|80|v2|" + host}; !slices.Equal(config.MissingClusters, want) {
		t.Errorf("missing clusters %q, want %q", config.MissingClusters, want)
	}
}
