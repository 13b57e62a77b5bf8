package bigmesh

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
)

// application is a node of a company's call graph.
type application struct {
	namespace, name string
	protocol        string // http, grpc, tcp for a headless store, or tls for an external host
	port            int
	node            string // of all its pods; can be empty
	calls, callers  []*application
}

func (a *application) host() string {
	if a.protocol == "tls" {
		return a.name + ".vendor.example"
	}
	return a.name + "." + a.namespace + ".svc.cluster.local"
}

func (a *application) call(server *application) {
	if server != nil && server != a && !slices.Contains(a.calls, server) {
		a.calls = append(a.calls, server)
		server.callers = append(server.callers, a)
	}
}

// callGraph has the shape of a large company's. In a study of Alibaba (arXiv 2504.13141), 13% of services have no caller,
// 39% call no service, and the degrees have long tails. All other shares are assumptions.
type callGraph struct {
	rng                                 *rand.Rand
	services, stores, vendors, gateways []*application
}

func newCallGraph(size int, seed uint64) *callGraph {
	g := &callGraph{rng: rand.New(rand.NewPCG(seed, 0))}
	for i := range size {
		app := &application{namespace: g.namespace(size), name: fmt.Sprint("app-", i), protocol: "http", port: 80}
		switch share := g.rng.Float64(); {
		case share < 0.05:
			app.protocol = "tcp"
			app.port = []int{5432, 6379, 9092}[g.rng.IntN(3)]
			g.stores = append(g.stores, app)
			continue
		case share < 0.30:
			app.protocol = "grpc"
			app.port = 9090
		case share < 0.55:
			app.port = 8080
		}
		g.services = append(g.services, app)
	}
	for i := range size / 30 {
		owner := g.any(g.services)
		g.vendors = append(g.vendors, &application{namespace: owner.namespace, name: fmt.Sprint("api-", i), protocol: "tls", port: 443})
	}
	g.gateways = []*application{{namespace: "edge", name: "public"}, {namespace: "edge", name: "internal"}}
	g.connect(size / 5)
	return g
}

// namespace puts a third of the services into "core". The size of team n is about proportional to 1/(n+3).
func (g *callGraph) namespace(services int) string {
	if g.rng.IntN(3) == 0 {
		return "core"
	}
	const offset = 2.5
	teams := float64(max(services/15, 2))
	return fmt.Sprint("team-", int(offset*math.Pow(1+teams/offset, g.rng.Float64())-offset))
}

func (g *callGraph) chance(p float64) bool { return g.rng.Float64() < p }

func (g *callGraph) any(apps []*application) *application { return apps[g.rng.IntN(len(apps))] }

// popular draws with a probability that is about inverse to the rank. It returns nil for an empty list.
func (g *callGraph) popular(apps []*application) *application {
	if len(apps) == 0 {
		return nil
	}
	return apps[int(math.Pow(float64(len(apps)+1), g.rng.Float64()))-1]
}

func byNamespace(apps []*application) map[string][]*application {
	out := map[string][]*application{}
	for _, app := range apps {
		out[app.namespace] = append(out[app.namespace], app)
	}
	return out
}

func (g *callGraph) connect(maxDegree int) {
	var clients, servers []*application
	for _, app := range g.services {
		share := g.rng.Float64()
		if share < 0.13 {
			g.any(g.gateways).call(app)
		} else {
			servers = append(servers, app)
		}
		if share < 1-0.39 {
			clients = append(clients, app)
		}
	}
	localServers, localClients := byNamespace(servers), byNamespace(clients)
	for _, app := range clients {
		for range min(1+int(math.Exp(1.5+g.rng.NormFloat64())), maxDegree) {
			candidates := servers
			if g.chance(0.6) {
				candidates = localServers[app.namespace]
			}
			app.call(g.popular(candidates))
		}
	}
	for _, server := range slices.Concat(servers, g.stores, g.vendors) { // everything is used, if possible by its own team
		for _, candidates := range [][]*application{localClients[server.namespace], clients} {
			if len(server.callers) == 0 && len(candidates) > 0 {
				g.any(candidates).call(server)
			}
		}
	}
	for _, app := range g.services {
		if g.chance(0.3) {
			app.call(g.popular(g.stores))
		}
		if g.chance(0.1) {
			app.call(g.popular(g.vendors))
		}
	}
}
