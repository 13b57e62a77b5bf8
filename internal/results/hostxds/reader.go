package hostxds

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Config is what one proxy receives for a host. It omits a server's inbound resources.
type Config struct {
	Bytes result.XDS[int64]
	// Counts has the numbers of resources, except that it counts the virtual hosts of route configurations.
	Counts result.XDS[int]
	// Resources belong to the host completely or in part.
	Resources result.Resources
	// Routes are the virtual hosts and filter chains.
	Routes []*result.Part
	// VirtualHosts name those of the routes that are in a route configuration.
	VirtualHosts []VirtualHost
	// MissingClusters are the sorted clusters of the host that a route leads to, but that the proxy lacks.
	MissingClusters []string
}

// VirtualHost is a named part of a route configuration.
type VirtualHost struct{ RouteConfiguration, Name string }

// Total returns the size of all xDS types.
func (c *Config) Total() (bytes int64) {
	for _, xdsType := range result.Types {
		bytes += *c.Bytes.Of(xdsType)
	}
	return bytes
}

// HasServiceRecord reports whether the proxy has ztunnel's record of the service.
func (c *Config) HasServiceRecord() bool {
	return slices.ContainsFunc(c.Resources.WDS, func(r *result.Resource) bool { return !IsWorkload(r) })
}

// IsWorkload reports whether a resource is a workload record.
func IsWorkload(r *result.Resource) bool {
	_, isWorkload := r.Message.(Workload)
	return isWorkload
}

// Reader reads one host's configuration from an audit that has the parts of its resources.
// It searches the lists that scopes share only once.
type Reader struct {
	// IsUnused reports a part of a listener or route configuration that no client uses, so that it fails no request. It can be nil.
	IsUnused func(resource string, part *result.Part) bool

	audit     *result.Audit
	host      string
	segments  xdslist.Segments[*result.Resource, []*result.Resource]
	positions map[xdslist.PartsKey][]int
	scopes    map[string]*result.Resources
}

// NewReader returns a Reader for a full host name, which can be a wildcard that the mesh defines.
func NewReader(a *result.Audit, host string) *Reader {
	return &Reader{audit: a, host: host, positions: map[xdslist.PartsKey][]int{}, scopes: map[string]*result.Resources{}}
}

// Of returns what each proxy of a group receives.
func (x *Reader) Of(g *result.Group) *Config {
	scope := x.audit.ScopeByID(g.Scope)
	config := &Config{}
	for _, xdsType := range result.Types {
		resources := *x.inScope(scope).Of(xdsType)
		sizeOf := sizesIn(g, xdsType, len(resources))
		for _, r := range resources {
			if !slices.Contains(*g.Without.Of(xdsType), r.Name) {
				x.add(config, scope, xdsType, r, sizeOf(r))
			}
		}
	}
	slices.Sort(config.MissingClusters)
	config.MissingClusters = slices.Compact(config.MissingClusters)
	return config
}

// SizeIn returns the size of a resource in the proxies of a group.
func SizeIn(g *result.Group, xdsType string, r *result.Resource) int64 {
	for _, resized := range *g.Resized.Of(xdsType) {
		if resized.Name == r.Name {
			return resized.Bytes
		}
	}
	return r.Bytes
}

// sizesIn is like SizeIn, for a number of resources. A headless Service can have a listener for each of thousands of pods.
func sizesIn(g *result.Group, xdsType string, count int) func(*result.Resource) int64 {
	const fewResources = 16
	if count <= fewResources {
		return func(r *result.Resource) int64 { return SizeIn(g, xdsType, r) }
	}
	resized := *g.Resized.Of(xdsType)
	sizes := make(map[string]int64, len(resized))
	for _, r := range resized {
		sizes[r.Name] = r.Bytes
	}
	return func(r *result.Resource) int64 { return cmp.Or(sizes[r.Name], r.Bytes) }
}

func (x *Reader) add(config *Config, scope *result.Scope, xdsType string, r *result.Resource, size int64) {
	var partBytes int64
	positions := x.positionsIn(r)
	for _, position := range positions {
		part := r.PartAt(position)
		if entry := slices.Index(part.Names, x.host); entry >= 0 && entry < len(part.NameBytes) {
			partBytes += int64(part.NameBytes[entry])
		}
		if xdsType == "rds" {
			config.VirtualHosts = append(config.VirtualHosts, VirtualHost{r.Name, part.Name})
		}
		if xdsType == "lds" || xdsType == "rds" {
			partBytes += part.Bytes
			config.Routes = append(config.Routes, part)
			config.MissingClusters = append(config.MissingClusters, x.missingClusters(scope, r, part)...)
		}
	}
	if !ownsResource(r, x.host) {
		size = partBytes
	}
	count := 1
	if xdsType == "rds" {
		count = max(len(positions), 1)
	}
	*config.Bytes.Of(xdsType) += size
	*config.Counts.Of(xdsType) += count
	*config.Resources.Of(xdsType) = append(*config.Resources.Of(xdsType), r)
}

func (x *Reader) missingClusters(scope *result.Scope, r *result.Resource, part *result.Part) []string {
	exists := func(cluster string) bool { return xdslist.Find(scope.Resources.CDS, cluster) != nil }
	missing := slices.DeleteFunc(requiredClusters(part, x.host), exists)
	if len(missing) > 0 && x.IsUnused != nil && x.IsUnused(r.Name, part) {
		return nil
	}
	return missing
}

// inScope returns the resources of a scope that belong to the host.
func (x *Reader) inScope(scope *result.Scope) *result.Resources {
	if known := x.scopes[scope.ID]; known != nil {
		return known
	}
	found := &result.Resources{}
	for _, xdsType := range result.Types {
		for _, matches := range x.segments.Of(*scope.Resources.Of(xdsType), x.search) {
			*found.Of(xdsType) = append(*found.Of(xdsType), matches...)
		}
	}
	x.scopes[scope.ID] = found
	return found
}

func (x *Reader) search(list []*result.Resource) (matches []*result.Resource) {
	for _, r := range list {
		if ownsResource(r, x.host) || len(x.positionsIn(r)) > 0 {
			matches = append(matches, r)
		}
	}
	return matches
}

// positionsIn returns the positions of the parts that belong to the host.
func (x *Reader) positionsIn(r *result.Resource) []int {
	key := xdslist.KeyOfParts(r)
	positions, isKnown := x.positions[key]
	if isKnown {
		return positions
	}
	for position, part := range xdslist.Listed(r) {
		if HasPart(part, x.host) {
			positions = append(positions, position)
		}
	}
	if r.PartCount() > 1 {
		x.positions[key] = positions
	}
	return positions
}
