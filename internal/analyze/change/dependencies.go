package change

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// target is a host and port, and a category of the verdicts on it.
type target struct {
	host     string
	port     int
	isBroken bool // otherwise, uncertain
}

// recordReported remembers the clients of a verdict that fails a check, so that checkDependencies does not repeat it.
func (c *classifier) recordReported(v *verdict) {
	isOtherHosts := v.observed && v.Destination.Pattern == traffic.Unregistered // see nameObservedHosts
	if v.category != broken && v.category != uncertain || v.Request.Source.External || isOtherHosts {
		return
	}
	key := target{dependency.ServiceHost(v.Destination.Name()), v.Request.Port, v.category == broken}
	c.reported[key] = c.reportedSets.Union(c.reported[key], v.Clients)
}

// isReported reports whether a client of a verdict already has one that is as severe, for any of some names of the host.
func (c *classifier) isReported(v *verdict, hosts ...string) bool {
	has := func(host string, port int) bool {
		return c.reported[target{host, port, true}].Overlaps(v.Clients) ||
			v.category != broken && c.reported[target{host, port, false}].Overlaps(v.Clients)
	}
	return slices.ContainsFunc(hosts, func(host string) bool {
		return has(host, v.Request.Port) || host == traffic.Unregistered && has(host, reach.OtherPort)
	})
}

// checkDependencies visits the failures that the search of all destinations cannot find: those of the exact addresses that
// workloads name, and those of the proxies' own connections. Call it after that search.
// Doubtful addresses decide no check, so it traces them only for a report.
func (c *classifier) checkDependencies(detail findingDetail, visit func(*verdict)) error {
	if !c.Searched() {
		return nil
	}
	for _, d := range c.lostCallouts() {
		v := &verdict{Difference: *d, traced: d.After, category: broken, presumed: c.traffic != nil}
		if !d.After.AlwaysFails() && d.After.Worst.Outcome.Reason != dataplane.PlaintextToTLSPort && reach.LosesTLS(&d.Before, &d.After) {
			v.category = ignored // the server might accept plaintext
			c.checkHandling(v)
		}
		isSelectedRelay := d.Client.Kind == reach.System && c.selected.has(d.Client.Pods[reach.Head])
		if c.selected != nil && !isSelectedRelay {
			v.Clients = v.Clients.Intersect(c.selectedClients)
		}
		if !v.Clients.Empty() {
			visit(v)
		}
	}
	named := dependency.NamedAddresses(c.dependencies[reach.Base], c.dependencies[reach.Head])
	for _, client := range c.Clients {
		if client.Kind != reach.Workload {
			continue
		}
		for _, r := range named.Of(client.Pods[reach.Head]) {
			if !r.AppliesTo(client) || r.IsDoubtful() && detail == withoutCauses {
				continue
			}
			if err := c.checkAddress(client, r, visit); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *classifier) checkAddress(client *reach.Client, r *dependency.Record, visit func(*verdict)) error {
	for _, d := range c.NamedDestinations(client, r.NamedAddress()) {
		hosts := []string{dependency.ServiceHost(d.Request.Host), r.Host}
		var found []*verdict
		err := c.DifferencesTo(c.ctx, client, d, func(difference *reach.Difference) {
			found = append(found, c.classifyAddress(r, difference)...)
		})
		if err != nil {
			return err
		}
		found = slices.DeleteFunc(found, func(v *verdict) bool {
			wasUnregistered := v.Before.Worst.Steps[0].Object.IsZero()
			isBlocked := v.After.Worst.Outcome.Reason == dataplane.RegistryOnly // the host needs its own ServiceEntry
			return c.isReported(v, hosts...) || wasUnregistered && !isBlocked && c.isReported(v, traffic.Unregistered)
		})
		for _, v := range found {
			visit(v)
		}
	}
	return nil
}

// classifyAddress returns the failures of a named address. Those of a doubtful address are only potential failures.
func (c *classifier) classifyAddress(r *dependency.Record, d *reach.Difference) []*verdict {
	losesContainerPort := increased(d.Before.UndeclaredPort, d.After.UndeclaredPort) && increased(d.After.DeclaredPort, d.Before.DeclaredPort)
	switch {
	case !r.IsDoubtful() && (failsMore(&d.Before, &d.After) || losesContainerPort && serverHasNewPort(d)):
		return slices.DeleteFunc(c.classify(d), func(v *verdict) bool { return v.category != broken && v.category != uncertain })
	case !r.IsDoubtful() && losesContainerPort: // declarations are optional, so the application might still listen
		text := fmt.Sprintf("%s names %s:%d, but no container of its server declares that port after the change. "+
			"Check that the server still listens on it.", r.Client, r.Name, d.Request.Port)
		isKnown := slices.ContainsFunc(c.warnings, func(w result.Warning) bool { return w.Text == text })
		if !isKnown && (c.selected == nil || c.selectedClients.Overlaps(d.Clients)) {
			c.warnings = append(c.warnings, result.Warning{Text: text})
		}
	case increased(d.Before.Failed(), d.After.Failed()):
		v := &verdict{Difference: *d, traced: d.After, category: unused}
		c.applySelection(v)
		if !v.Clients.Empty() {
			return []*verdict{v}
		}
	}
	return nil
}

// serverHasNewPort reports whether the pod that receives a request declares a container port only after the change.
func serverHasNewPort(d *reach.Difference) bool {
	before, after := d.Before.Worst.Last().Flow.At, d.After.Worst.Last().Flow.At
	return before != nil && after != nil && slices.ContainsFunc(after.Ports, func(p snapshot.ContainerPort) bool {
		wasDeclared, _ := dataplane.DeclaresPort(before.Pod, p.Port)
		return !wasDeclared && p.Container != "istio-proxy"
	})
}

// skipLostCallouts removes the proxies that lose a callout from the clients whose requests to it become passthrough traffic.
// checkDependencies reports their failure.
func (c *classifier) skipLostCallouts(v *verdict) {
	if v.category != passthrough {
		return
	}
	for _, d := range c.lostCallouts() {
		if d.Request.Host == v.Destination.Request.Host && d.Request.Port == v.Request.Port {
			v.Clients = v.Clients.Without(d.Clients)
		}
	}
}
