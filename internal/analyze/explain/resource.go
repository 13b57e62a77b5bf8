package explain

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var typeNames = map[string]string{"lds": "listener", "rds": "route configuration", "cds": "cluster", "eds": "load assignment", "nds": "name table", "ecds": "extension"}

// Resource says whether the proxy of a pod is sent a resource, and why or why not.
func Resource(m *mesh.Mesh, namespace, pod, name string) (*result.Explanation, error) {
	x, err := newExplainer(m, namespace, pod)
	if err != nil {
		return nil, err
	}
	return x.resource(name)
}

func (x *explainer) resource(name string) (*result.Explanation, error) {
	e, err := x.ways.Engine(x.caller)
	if err != nil {
		return nil, err
	}
	out := x.blank()
	out.Outcome = result.Outcome{Judged: true, Share: 1, Text: nameOf(x.caller) + " does not receive " + name}
	for _, xdsType := range result.Types {
		for _, r := range *e.Config.Resources.Of(xdsType) {
			if r.Name != name {
				continue
			}
			out.Path = append(out.Path, result.Hop{
				Proxy: x.caller.Namespace + "/" + x.caller.Name, Cluster: x.caller.ClusterName(),
				Step: typeNames[xdsType], Name: name, Text: fmt.Sprintf("%d bytes", r.Bytes),
			})
			if !out.Outcome.Works || xdsType != "eds" {
				out.Why = append(out.Why, x.reasons(x.caller, xdsType, name)...)
			}
			out.Outcome.Works, out.Outcome.Text = true, nameOf(x.caller)+" receives "+name
		}
	}
	if out.Outcome.Works {
		out.Why = append(out.Why, x.guessed(x.caller, name)...)
	} else {
		out.Why = x.causes.Locate(x.caller.View, x.notSent(name))
	}
	return out, nil
}

// notSent says why the caller's proxy has no resource of a name.
func (x *explainer) notSent(name string) []result.Cause {
	if strings.Count(name, "|") == 3 {
		return x.causes.NoCluster(x.caller, name, 0)
	}
	bind, text, _ := strings.Cut(name, "_")
	port, err := strconv.Atoi(text)
	address, badAddress := netip.ParseAddr(strings.Trim(bind, "[]"))
	if err != nil || badAddress != nil {
		return x.causes.TurnedAway(x.caller, name)
	}
	if address.IsUnspecified() || x.caller.Kind == mesh.RouterProxy {
		return x.notListening(x.caller, port, port)
	}
	return x.ofAddress(x.caller, address, port)
}
