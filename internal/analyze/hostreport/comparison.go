package hostreport

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/xdsfields"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// ComparisonOptions returns the options of a prediction whose selected proxies Compare can read.
func ComparisonOptions(selected audit.Selection) audit.Options {
	return audit.Options{Select: selected, Brief: true, Parts: true, Digests: true, Messages: true}
}

type comparison struct {
	*Reporter
	sides   [2]*side
	out     *result.ProxyComparison
	byCause map[result.Cause]*result.Difference
	fields  xdsfields.Cache
	err     error // of the first comparison of fields that failed
}

// Compare returns the differences between two Envoy proxies of the prediction. A host that Find returned limits the comparison
// to that host, and adds its differing fields.
func (r *Reporter) Compare(first, second *result.Proxy, onlyHost string) (*result.ProxyComparison, error) {
	out := &result.ProxyComparison{
		APIVersion: result.APIVersion, Kind: result.KindProxyComparison, Host: onlyHost,
		Proxies: []result.ComparedProxy{{Proxy: *first}, {Proxy: *second}}, Differences: []result.Difference{},
	}
	for _, g := range r.audit.Gaps {
		if g.Affects(first) || g.Affects(second) {
			out.Gaps = append(out.Gaps, g)
		}
	}
	a, b := r.newSide(&out.Proxies[0]), r.newSide(&out.Proxies[1])
	if a.Label == b.Label {
		a.Label = a.Namespace + "/" + a.QualifiedName()
		b.Label = b.Namespace + "/" + b.QualifiedName()
	}
	c := &comparison{Reporter: r, sides: [2]*side{a, b}, out: out, byCause: map[result.Cause]*result.Difference{}}
	c.fields = xdsfields.Cache{}
	hosts := []string{onlyHost}
	if onlyHost == "" {
		hosts = slices.Collect(maps.Keys(a.byHost))
		hosts = slices.AppendSeq(hosts, maps.Keys(b.byHost))
		slices.Sort(hosts)
		hosts = slices.Compact(hosts)
	}
	c.compareHosts(hosts)
	if onlyHost == "" {
		return out, c.err
	}
	return out, c.listResources(onlyHost)
}

func (c *comparison) compareHosts(hosts []string) {
	var only [2][]string
	for _, host := range hosts {
		a, b := c.sides[0].byHost[host], c.sides[1].byHost[host]
		switch {
		case host == sharedHost:
			c.compareShared(a, b)
		case len(a)+len(b) == 0:
		case len(b) == 0 || a.hasCluster() && !b.hasCluster():
			only[0] = append(only[0], host)
		case len(a) == 0 || b.hasCluster() && !a.hasCluster():
			only[1] = append(only[1], host)
		default:
			c.out.CommonHosts++
			causes := c.whyHostDiffers(host)
			c.out.DifferingHosts += min(1, len(causes))
			for _, because := range causes {
				d := c.difference(because)
				d.Hosts = append(d.Hosts, host)
			}
		}
	}
	for i, s := range c.sides {
		s.Only = append(s.Only, c.groupExclusive(only[i], s, c.sides[1-i])...)
	}
	for _, d := range c.byCause {
		c.out.Differences = append(c.out.Differences, *d)
	}
	slices.SortFunc(c.out.Differences, func(x, y result.Difference) int {
		return cmp.Or(compareBools(isAboutNames(x.Because), isAboutNames(y.Because)),
			len(y.Hosts)+len(y.Shared)-len(x.Hosts)-len(x.Shared), compareCauses(x.Because, y.Because))
	})
}

// compareShared skips the resources that only one proxy has, unless a route or policy adds them. The others follow from its hosts.
func (c *comparison) compareShared(a, b pieces) {
	if c.sides[0].Kind != c.sides[1].Kind { // their listeners have different purposes
		return
	}
	for _, key := range keysOf(a, b) {
		if a[key].equals(b[key]) {
			continue
		}
		var causes []result.Cause
		if a[key] != nil && b[key] != nil {
			causes = c.whyPiecesDiffer(sharedHost, []pieceKey{key})
			if len(causes) == 0 {
				causes = c.otherCauses(sharedHost, []pieceKey{key})
			}
		} else {
			causes = c.onlyInOne(origins(a[key]), origins(b[key]))
		}
		for _, because := range causes {
			d := c.difference(because)
			if last := len(d.Shared) - 1; last < 0 || d.Shared[last] != key.EnvoyName {
				d.Shared = append(d.Shared, key.EnvoyName)
			}
		}
	}
}

func (c *comparison) difference(because result.Cause) *result.Difference {
	if c.byCause[because] == nil {
		c.byCause[because] = &result.Difference{Because: because}
	}
	return c.byCause[because]
}

func compareCauses(x, y result.Cause) int {
	return cmp.Or(cmp.Compare(x.Object.Kind, y.Object.Kind), cmp.Compare(x.Object.Namespace, y.Object.Namespace),
		cmp.Compare(x.Object.Name, y.Object.Name), cmp.Compare(x.Text, y.Text))
}

// listResources adds the differing resources of a host, with their fields.
func (c *comparison) listResources(host string) error {
	a, b := c.sides[0].byHost[host], c.sides[1].byHost[host]
	for _, key := range keysOf(a, b) {
		d := result.ResourceDifference{EnvoyName: key.EnvoyName, Part: key.part}
		switch {
		case a[key].equals(b[key]):
			continue
		case b[key] == nil:
			d.Only = c.sides[0].Label
		case a[key] == nil:
			d.Only = c.sides[1].Label
		default:
			fields, err := c.fields.Compare(a[key].message(key), b[key].message(key))
			if err != nil {
				return err
			}
			d.Fields = fields
		}
		c.out.Resources = append(c.out.Resources, d)
	}
	return nil
}
