package explain

import (
	"reflect"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// faultyCart returns a mesh whose only route aborts every request.
func faultyCart(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	return meshtest.Load(t, meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/cart"}.String()+
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}, ports: [{name: http, port: 80}]")+
		meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]",
			"http: [{fault: {abort: {httpStatus: 403, percentage: {value: 100}}}, route: [{destination: {host: cart}}]}]"))[0]
}

func cartOutcome(t *testing.T, c *Calls) *Answer {
	t.Helper()
	q := Question{Target: Target{Scheme: "http", Host: "cart", Path: "/"}, NoFix: true}
	answer, err := c.Outcome("shop", c.mesh.Views[0].Proxies[0].Name, q)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

func TestOutcomePredictsNoClient(t *testing.T) {
	c := NewCalls(mesh.New(faultyCart(t)))
	answer := cartOutcome(t, c)
	if answer.Outcome.Status != 403 || c.ways.Work() > 0 || c.explaining != nil {
		t.Errorf("got %+v after %d units of work", answer.Outcome, c.ways.Work())
	}
	complete, err := answer.WithCauses()
	if err != nil || len(complete.Why) == 0 {
		t.Fatalf("WithCauses: got %+v, %v", complete, err)
	}
	defer func() { edits.NoShortcuts = false }()
	edits.NoShortcuts = true
	if got := cartOutcome(t, c); !reflect.DeepEqual(got, complete) {
		t.Errorf("with NoShortcuts: got %+v, want %+v", got.Explanation, complete.Explanation)
	}
}

func TestOutcomeHidesSecretNumbers(t *testing.T) {
	snap := faultyCart(t)
	snap.Gaps = append(snap.Gaps, effect.SecretNumber(snap.VirtualServices[0].Ref(), "spec.http[0].fault.abort.httpStatus"))
	if got := cartOutcome(t, NewCalls(mesh.New(snap))).Outcome; got.Judged || got.Status != 0 {
		t.Errorf("a placeholder decides the outcome: %+v", got)
	}
}

func TestOutcomeEqualsExplain(t *testing.T) {
	outcomes := func(a *Answer) []result.Outcome {
		list := []result.Outcome{a.Outcome}
		for _, other := range a.Others {
			list = append(list, other.Outcome)
		}
		return list
	}
	for seed := range meshtest.Seeds(4, 40) {
		random := meshtest.NewRandom(seed)
		if seed%4 == 3 {
			random = meshtest.NewRandomAmbient(seed)
		}
		m := mesh.New(meshtest.Load(t, random.String())[0])
		c := NewCalls(m)
		for _, p := range m.Views[0].Proxies {
			if p.Kind == mesh.WaypointProxy {
				continue
			}
			for _, service := range m.Views[0].Services {
				q := Question{Target: Target{Host: service.Host, Path: "/"}, NoFix: true}
				brief, err := c.Outcome(p.Namespace, p.Name, q)
				if err != nil {
					t.Fatal(err)
				}
				complete, err := brief.WithCauses()
				if err != nil {
					t.Fatal(err)
				}
				if got, want := outcomes(brief), outcomes(complete); !reflect.DeepEqual(got, want) {
					t.Fatalf("seed %d, %s/%s to %s:\ngot  %+v\nwant %+v", seed, p.Namespace, p.Name, service.Host, got, want)
				}
			}
		}
	}
}
