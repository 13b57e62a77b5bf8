// Package envoycheck decides whether Envoy would accept a listener, route configuration, cluster or extension configuration.
//
// Checker applies the constraints in Envoy's API definitions and the most common load-time checks. Envoy has more checks,
// so a resource that passes may still be rejected. Binary asks Envoy itself.
package envoycheck

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/lib/protofields"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Problem is a reason for Envoy to reject a resource.
type Problem struct {
	Text string
	// Value is the offending name, pattern or header value, if there is one.
	Value string
	// MissingCluster is set if the resource requires a cluster that the proxy lacks.
	MissingCluster string
	// Undecodable is set if the resource violates a constraint of the API outside its extensions.
	Undecodable bool
	// TakesOwnAddress is set if a generated listener has an address that the proxy itself listens on.
	TakesOwnAddress bool
	// AcceptedFrom is the first minor version of Envoy that may accept the resource, or 0 if none does.
	AcceptedFrom int
}

// In returns the problem if a minor version of Envoy has it, and otherwise nil. Version 0 is the newest known one. p can be nil.
func (p *Problem) In(version int) *Problem {
	if p == nil || p.AcceptedFrom != 0 && cmp.Or(version, newestKnown) >= p.AcceptedFrom {
		return nil
	}
	return p
}

// worse returns the problem that more versions have. Of equal ones it returns the first in alphabetical order. Both can be nil.
func worse(a, b *Problem) *Problem {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	if cmp.Or(cmp.Compare(cmp.Or(b.AcceptedFrom, math.MaxInt), cmp.Or(a.AcceptedFrom, math.MaxInt)), strings.Compare(a.Text, b.Text)) > 0 {
		return b
	}
	return a
}

func problemf(value, format string, args ...any) *Problem {
	return &Problem{Text: fmt.Sprintf(format, args...), Value: value}
}

// Checker checks resources and caches the results, because proxies share them. A checked resource must not change.
// The zero value is ready to use. It is not safe for concurrent use.
type Checker struct {
	buffer    []byte
	patches   map[*networking.EnvoyFilter_EnvoyConfigObjectPatch]bool
	resources map[proto.Message]findings
	parts     map[proto.Message]findings // see inspectOnce

	subscribers map[*listenerv3.Listener]map[string]filter
}

type findings struct {
	problem   *Problem
	collector string // cluster that a tracer requires
	// violatesAPI is set if a resource or a part of it violates a constraint outside its extensions.
	violatesAPI bool
}

// ShareWith makes the checker reuse the results of another. Problems still covers only its own resources.
func (c *Checker) ShareWith(other *Checker) {
	if other.parts == nil {
		other.parts = map[proto.Message]findings{}
	}
	c.parts = other.parts
}

// Check returns the first problem in a resource, or nil. version is the minor version of Envoy, or 0.
// hasCluster reports whether the proxy receives an outbound cluster.
func (c *Checker) Check(resource proto.Message, version int, hasCluster func(name string) bool) *Problem {
	f := c.findingsOf(resource)
	f.problem = f.problem.In(version)
	// Clusters with other names may be defined in the bootstrap configuration.
	if f.problem == nil && strings.HasPrefix(f.collector, "outbound|") && !hasCluster(f.collector) {
		return &Problem{Text: "the tracing provider's cluster " + f.collector + " is missing", MissingCluster: f.collector}
	}
	return f.problem
}

// MayReject reports whether Check can find a problem in a resource, for any proxy.
func (c *Checker) MayReject(resource proto.Message) bool { return c.findingsOf(resource) != findings{} }

func (c *Checker) findingsOf(resource proto.Message) findings {
	if c.resources == nil {
		c.resources = map[proto.Message]findings{}
	}
	f, known := c.resources[resource]
	if !known {
		f = c.inspectOnce(resource, c.inspectResource)
		c.resources[resource] = f
	}
	return f
}

// Problems returns the problems that any version of Envoy has with the resources that were checked, in no particular order.
func (c *Checker) Problems() (problems []*Problem) {
	for _, f := range c.resources {
		if f.problem != nil {
			problems = append(problems, f.problem)
		}
	}
	return problems
}

func (c *Checker) inspect(m proto.Message) (f findings) {
	c.visit(m, &f)
	f.addViolation(m)
	return f
}

// addViolation keeps a load-time problem that all versions have, because its text is more specific.
func (f *findings) addViolation(m proto.Message) {
	if f.problem == nil || f.problem.AcceptedFrom != 0 {
		f.problem = worse(f.problem, violation(m))
	}
}

// violation returns the first constraint of the API that a message violates, or nil.
func violation(m proto.Message) *Problem {
	if v, ok := m.(interface{ Validate() error }); ok {
		if err := v.Validate(); err != nil {
			return &Problem{Text: rootCause(err).Error()}
		}
	}
	return nil
}

// rootCause skips the errors that only name the enclosing messages.
func rootCause(err error) error {
	var nested interface{ Cause() error }
	for errors.As(err, &nested) && nested.Cause() != nil {
		err = nested.Cause()
	}
	return err
}

// visit applies the load-time rules to m and to every message in it. Fields have no fixed order, so the
// alphabetically first problem is kept.
func (c *Checker) visit(m proto.Message, f *findings) {
	if extension, ok := m.(*anypb.Any); ok {
		f.merge(c.extension(extension))
		return
	}
	// Envoy checks every duration in a resource (validateDurationFields in source/common/protobuf/utility.cc).
	if d, ok := m.(*durationpb.Duration); ok && (d.GetSeconds() < 0 || d.GetNanos() < 0) {
		f.merge(findings{problem: problemf("", "the duration %s is negative", d.AsDuration())})
	}
	if m.ProtoReflect().Descriptor().ParentFile().Package() == "google.protobuf" {
		return
	}
	f.merge(findings{problem: loadTimeProblem(m), collector: requiredCollector(m)})
	protofields.EachChild(m, func(child proto.Message) { c.visit(child, f) })
}

func (f *findings) merge(other findings) {
	f.problem = worse(f.problem, other.problem)
	f.collector = max(f.collector, other.collector)
	f.violatesAPI = f.violatesAPI || other.violatesAPI
}

func (c *Checker) extension(config *anypb.Any) findings {
	return cached(config.GetTypeUrl(), config.GetValue(), func() (f findings) {
		switch m, err := calls.DecodeExtension(config); {
		case err != nil:
			f.problem = problemf("", "%s", err)
		case m != nil:
			f = c.inspect(m)
		case typeName(config.GetTypeUrl()).Name() == "TypedStruct":
			f.problem = checkTypeName(extensionType(config))
		}
		return f
	})
}
