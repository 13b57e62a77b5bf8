// Package result defines the report types, using only the standard library. Results are sorted, so the order
// of the input does not affect the output.
package result

import (
	"fmt"
	"strconv"
)

// Source is where an object was read from. The zero Source is the live cluster.
type Source struct {
	File string `json:"file,omitempty"` // file path, with forward slashes on every system, or "-" for standard input
	Line int    `json:"line,omitempty"` // line on which the resource starts, counted from 1; 0 if unknown
}

// String is file:line, or the file alone where the line is not known.
func (s Source) String() string {
	if s.Line == 0 {
		return s.File
	}
	return s.File + ":" + strconv.Itoa(s.Line)
}

// Ref identifies a Kubernetes resource in the input.
type Ref struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"` // empty for a cluster-scoped resource
	Name      string `json:"name"`
	Source    Source `json:"source,omitzero"`
	// The cluster ID, if the mesh has several clusters.
	Cluster string `json:"cluster,omitempty"`
}

// IsZero reports whether r names nothing.
func (r Ref) IsZero() bool { return r == Ref{} }

// ReasonID is an index into Audit.Reasons.
type ReasonID uint32

// Reason explains why a proxy receives a resource: the istiod behavior, and the input field that triggers it.
type Reason struct {
	Rule string `json:"rule"` // ID of the istiod behavior in conformance/rules.md, such as "VIS-2"
	// Stable keyword for the kind of reason, such as "exportTo" or "destinationrule-lookup"; may be empty.
	Word   string `json:"word,omitempty"`
	Object Ref    `json:"object,omitzero"` // the responsible resource; not set if the reason is an istiod default
	Field  string `json:"field,omitempty"` // path of the responsible field, such as "spec.egress[0].hosts[1]"
	Text   string `json:"text"`
	// Superseded marks a DestinationRule that is unused only because another rule takes precedence.
	Superseded bool `json:"-"`
}

// Part is a component of an xDS resource: a filter chain, a virtual host, a cluster's type and DestinationRule, or an
// endpoint count. The fields up to Hosts are compared with istiod's output. Fields that do not apply are omitted.
type Part struct {
	Name string `json:"name,omitempty"` // name of the virtual host
	// filter chain match; "" matches all connections, and "default" is the default filter chain
	Match   *string  `json:"match,omitempty"`
	Domains []string `json:"domains,omitempty"` // domains of the virtual host
	// destinations of a filter chain or virtual host, such as "cluster NAME", "rds NAME", "mirror NAME", "redirect" or "direct:404"
	To        []string `json:"to,omitempty"`
	Type      string   `json:"type,omitempty"`      // cluster discovery type, such as EDS, STRICT_DNS or ORIGINAL_DST
	Rule      *string  `json:"rule,omitempty"`      // the cluster's DestinationRule as "namespace/name"; empty if none applies
	Endpoints *int     `json:"endpoints,omitempty"` // number of endpoints in an EDS resource or a DNS-resolved cluster
	Hosts     *int     `json:"hosts,omitempty"`     // number of hosts in the DNS name table

	Service string   `json:"service,omitempty"` // the service's host name, if there is exactly one
	Matches []string `json:"matches,omitempty"` // the virtual host's route matches in order, in istioctl's format, such as "/login*"
	// The source of each match, if there are several: a VirtualService as "namespace/name", or "HTTPRoute shop/cart
	// rules[1].matches[0]".
	From  []string `json:"from,omitempty"`
	Names []string `json:"names,omitempty"` // the sorted hosts of a name table, if requested
	// NameBytes has the size of each entry in Names.
	NameBytes []int32 `json:"-"`
	// the resource that defines this component, such as a VirtualService; not set for a service's default configuration
	By     Ref    `json:"by,omitzero"`
	Bytes  int64  `json:"bytes,omitzero"`  // the part's share of the resource's size; 0 if unknown
	Digest Digest `json:"digest,omitzero"` // hash of the content of the virtual host or filter chain
	// Fails lists unconditional failures: a policy that denies every request, or a fault
	// that aborts every request to a path. It is set only in detailed reports.
	Fails []string `json:"fails,omitempty"`
	// TLS is a cluster's transport: "plaintext", "mutual" (with the workload certificate)
	// or "tls". It is empty for auto mTLS, and is set only in detailed reports.
	TLS string `json:"tls,omitempty"`
}

// Resource is one xDS resource, identified by its Envoy name.
type Resource struct {
	Name string `json:"name"`
	// A listener's "address_port", if it differs from the name.
	Address string `json:"address,omitempty"`
	// Serialized size, as in istiod's pilot_xds_config_size_bytes metric.
	Bytes     int64      `json:"bytes"`
	Endpoints int        `json:"endpoints,omitzero"` // number of endpoints in an EDS resource or a DNS-resolved cluster
	Service   string     `json:"service,omitempty"`  // the service's host name, if there is exactly one
	Parts     []Part     `json:"parts,omitempty"`
	Because   []ReasonID `json:"because,omitempty"`
	// hash of the resource's content, excluding virtual hosts and filter chains that have their own hash
	Digest Digest `json:"digest,omitzero"`
	// Message is the read-only Envoy message, if the audit retained it. Proxies share messages, so
	// tracing tags and operation names can be those of another workload.
	Message any `json:"-"`
	// Objects are set for clusters and route configurations.
	Objects EnvoyObjects `json:"-"`
	// Contributions are set only if the audit has costs. They must not be changed.
	Contributions []Contribution `json:"-"`
	// SharedParts replaces Parts in the route configurations of sidecars, but only if the audit was computed with the option
	// SharedRoutes. Namespaces have mostly the same virtual hosts, and each is stored once. AllParts reads either field.
	SharedParts []*Part `json:"-"`
	// Overrides are set only if the audit was computed with the option SharedRoutes. They are sorted by position, and replace
	// virtual hosts of SharedParts and Message, which other namespaces also use. AllParts and PartAt apply them.
	Overrides []Override `json:"-"`
}

// Override is a virtual host with the short names that only one namespace can use. It differs from the
// virtual host that it replaces only in these additional domains, and so in its size and digest.
type Override struct {
	Position int // in SharedParts
	Part     *Part
	Message  any // the read-only Envoy virtual host, if the audit retained messages
}

// Divide tells what the resource's bytes are sent for: add gets the host name of each
// service and its bytes, maybe several times; rest is for no single service.
func (r *Resource) Divide(add func(host string, bytes int64)) (rest int64) {
	if r.Service != "" {
		add(r.Service, r.Bytes)
		return 0
	}
	rest = r.Bytes
	for _, p := range r.AllParts() {
		if p.Service != "" && p.Bytes > 0 {
			add(p.Service, p.Bytes)
			rest -= p.Bytes
		}
	}
	return rest
}

// Digest is a truncated SHA-256 of an Envoy message, excluding per-proxy values. It is 0 if unknown.
type Digest uint64

// MarshalText writes 16 hexadecimal digits.
func (d Digest) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%016x", uint64(d)), nil }

// UnmarshalText reads what MarshalText writes.
func (d *Digest) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	*d = Digest(n)
	return err
}

// XDS is a number for each xDS type.
type XDS[T int | int64] struct {
	LDS  T `json:"lds"`
	RDS  T `json:"rds"`
	CDS  T `json:"cds"`
	EDS  T `json:"eds"`
	NDS  T `json:"nds,omitzero"`
	ECDS T `json:"ecds,omitzero"`
	WDS  T `json:"wds,omitzero"`
	WADS T `json:"wads,omitzero"`
}

// Lists is a list for each xDS type, sorted by name. A nil list says nothing of
// the type and is left out of JSON; an empty one is written.
type Lists[T any] struct {
	LDS  []T `json:"lds,omitzero"`
	RDS  []T `json:"rds,omitzero"`
	CDS  []T `json:"cds,omitzero"`
	EDS  []T `json:"eds,omitzero"`
	NDS  []T `json:"nds,omitzero"`
	ECDS []T `json:"ecds,omitzero"`
	WDS  []T `json:"wds,omitzero"`
	WADS []T `json:"wads,omitzero"`
}

// Types are the names of the xDS types, in the order in which they are shown.
var Types = []string{"lds", "rds", "cds", "eds", "nds", "ecds", "wds", "wads"}

// CommonTypes are those that every sidecar and gateway has.
var CommonTypes = Types[:4:4]

// Of returns the number of the named type, which must be one of Types.
func (x *XDS[T]) Of(xdsType string) *T {
	return choose(xdsType, &x.LDS, &x.RDS, &x.CDS, &x.EDS, &x.NDS, &x.ECDS, &x.WDS, &x.WADS)
}

// Of returns the list of the named type, which must be one of Types.
func (l *Lists[T]) Of(xdsType string) *[]T {
	return choose(xdsType, &l.LDS, &l.RDS, &l.CDS, &l.EDS, &l.NDS, &l.ECDS, &l.WDS, &l.WADS)
}

func choose[T any](xdsType string, values ...*T) *T {
	for i, t := range Types {
		if t == xdsType {
			return values[i]
		}
	}
	panic("result: unknown xDS type " + xdsType)
}
