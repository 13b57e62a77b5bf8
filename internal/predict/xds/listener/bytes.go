package listener

import (
	"slices"
	"strings"
	"sync/atomic"

	tracev3 "github.com/envoyproxy/go-control-plane/envoy/config/trace/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// tagSite is one connection manager of a listener, whose tracing carries the
// proxy's own values: the sizes of the messages around them let the listener's
// bytes be told for other values without building it again (SIZE-15).
type tagSite struct {
	// sizes of the messages that enclose the tags, innermost first: tracing,
	// connection manager, its Any, the filter, the chain.
	sizes []int
	// provider are the sizes around the tracing provider's service name, up to
	// the provider; nil: it has none.
	provider []int
	tags     bool // whether the tags are there
}

// tagged is a listener's bytes with what they depend on; shared between scopes
// and never changed.
type tagged struct {
	bytes int64
	own   Sizes // of the proxy that it was measured for
	sites []tagSite
	// conventional says that the tracing provider names proxies by
	// OpenTelemetry's conventions.
	conventional bool
	// last caches the latest result of bytesFor, which several builders can call concurrently.
	last atomic.Pointer[sizedBytes]
}

type sizedBytes struct {
	own   Sizes
	bytes int64
}

func (t *tagged) equal(other *tagged) bool {
	sameSite := func(x, y tagSite) bool {
		return x.tags == y.tags && slices.Equal(x.sizes, y.sizes) && slices.Equal(x.provider, y.provider)
	}
	sameSizes := t.bytes == other.bytes && t.own == other.own
	return sameSizes && t.conventional == other.conventional && slices.EqualFunc(t.sites, other.sites, sameSite)
}

// Sizes are the sizes of the fields that carry a proxy's own values.
type Sizes struct {
	tags                int // the custom tags in tracing
	named, conventional int // the tracing provider's service name, in either way
}

// SizesOf are a proxy's sizes.
func SizesOf(p *mesh.Proxy) Sizes {
	own := Sizes{named: fieldSize(len(p.ServiceCluster())), conventional: fieldSize(len(p.OpenTelemetryName()))}
	for i, value := range p.ServiceTags() {
		own.tags += tagFieldSize(envoy.ServiceTags[i], value)
	}
	return own
}

// bytesFor is the listener's bytes with a proxy's own values.
func (t *tagged) bytesFor(own Sizes) int64 {
	if len(t.sites) == 0 {
		return t.bytes
	}
	last := t.last.Load()
	if last == nil || last.own != own {
		last = &sizedBytes{own, t.computeBytes(own)}
		t.last.Store(last)
	}
	return last.bytes
}

func (t *tagged) computeBytes(own Sizes) int64 {
	bytes := t.bytes
	tags, service := t.growth(own)
	if tags == 0 && service == 0 {
		return bytes
	}
	for i := range t.sites {
		bytes += int64(nestedGrowth(t.sites[i].growth(tags, service), t.sites[i].sizes))
	}
	return bytes
}

// growth is how much the tags' fields and the service name's grow.
func (t *tagged) growth(own Sizes) (tags, service int) {
	service = own.named - t.own.named
	if t.conventional {
		service = own.conventional - t.own.conventional
	}
	return own.tags - t.own.tags, service
}

// KeyOf is what the outbound listeners of a scope's proxy depend on, beside what its
// scope.Key tells.
func (b *Builder) KeyOf(s *scope.Scope, p *mesh.Proxy) Key {
	key := Key{policies: b.filters.OutboundKey(s, p)}
	if b.aliasDomains()[p.Domain] {
		key.domain = p.Domain
	}
	return key
}

// findAliasDomains returns the DNS domains in which an alias of a TLS service has a short name, which filter chains match.
func findAliasDomains(view *mesh.View) map[string]bool {
	domains := map[string]bool{}
	for _, svc := range view.Services {
		for _, alias := range svc.Aliases {
			if slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return port.Protocol.IsTLS() }) {
				_, domain, _ := strings.Cut(alias.Host, ".")
				domains[domain] = true
			}
		}
	}
	return domains
}

// growth is how much the tracing message of a site grows when the tags' fields
// grow by tags and the provider's service name by service.
func (s *tagSite) growth(tags, service int) int {
	d := 0
	if s.tags {
		d = tags
	}
	if s.provider != nil {
		d += nestedGrowth(service, s.provider)
	}
	return d
}

// nestedGrowth is how much the outermost message grows when the innermost of
// the enclosing messages grows by d: each length before a message may need
// more or fewer bytes.
func nestedGrowth(d int, sizes []int) int {
	for _, size := range sizes {
		d += protowire.SizeVarint(uint64(size+d)) - protowire.SizeVarint(uint64(size))
	}
	return d
}

// fieldSize is the size of a field of a length, with a tag of one byte; 0 for
// an empty one.
func fieldSize(length int) int {
	if length == 0 {
		return 0
	}
	return 1 + protowire.SizeBytes(length)
}

// tagFieldSize is the size of a literal custom tag in its tracing message.
func tagFieldSize(name, value string) int {
	literal := fieldSize(len(value))
	return 1 + protowire.SizeBytes(fieldSize(len(name))+1+protowire.SizeBytes(literal))
}

// tracingSite says what in a connection manager's tracing depends on the proxy,
// without sizes; nil: nothing.
func tracingSite(m *hcmv3.HttpConnectionManager) *tagSite {
	if m.Tracing == nil {
		return nil
	}
	site := &tagSite{provider: providerSizes(m.Tracing.Provider)}
	for _, tag := range m.Tracing.CustomTags {
		site.tags = site.tags || tag.Tag == envoy.ServiceTags[0] && tag.GetLiteral() != nil
	}
	if !site.tags && site.provider == nil {
		return nil
	}
	return site
}

// providerSizes are the sizes of the messages around a tracing provider's
// service name; nil: it has none.
func providerSizes(provider *tracev3.Tracing_Http) []int {
	config := provider.GetTypedConfig()
	if config == nil {
		return nil
	}
	switch {
	case config.MessageIs(&tracev3.OpenTelemetryConfig{}), config.MessageIs(&tracev3.DatadogConfig{}):
		return []int{len(config.Value), proto.Size(config), proto.Size(provider)}
	}
	return nil
}

// Key is what a scope's outbound listeners depend on of a proxy. Equal keys in scopes that
// are alike: the same listeners, apart from the Sizes in their tracing tags.
type Key struct {
	policies string
	domain   string // empty unless it changes server names
}
