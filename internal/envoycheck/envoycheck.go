// Package envoycheck decides whether Envoy would accept a listener, route configuration or cluster.
//
// It applies the constraints in Envoy's API definitions and the most common load-time checks. Envoy has more checks,
// so a resource that passes may still be rejected. Extensions of an unknown type are not inspected.
package envoycheck

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"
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
}

func problemf(value, format string, args ...any) *Problem {
	return &Problem{Text: fmt.Sprintf(format, args...), Value: value}
}

// Checker checks resources and caches the results, because proxies share them. A checked resource must not change.
// The zero value is ready to use. It is not safe for concurrent use.
type Checker struct {
	extensions map[extensionKey]findings
	resources  map[proto.Message]findings
}

type extensionKey struct {
	typeURL string
	digest  [sha256.Size]byte
}

type findings struct {
	problem   *Problem
	collector string // cluster that a tracer requires
}

// Check returns the first problem in a resource, or nil. hasCluster reports whether the proxy receives an outbound cluster.
func (c *Checker) Check(resource proto.Message, hasCluster func(name string) bool) *Problem {
	if c.resources == nil {
		c.resources, c.extensions = map[proto.Message]findings{}, map[extensionKey]findings{}
	}
	f, cached := c.resources[resource]
	if !cached {
		if f = c.inspect(resource); f.problem != nil && violation(resource) != nil {
			f.problem = &Problem{Text: f.problem.Text, Value: f.problem.Value, Undecodable: true}
		}
		c.resources[resource] = f
	}
	// Clusters with other names may be defined in the bootstrap configuration.
	if f.problem == nil && strings.HasPrefix(f.collector, "outbound|") && !hasCluster(f.collector) {
		return &Problem{Text: "the tracing provider's cluster " + f.collector + " is missing", MissingCluster: f.collector}
	}
	return f.problem
}

func (c *Checker) inspect(m proto.Message) (f findings) {
	c.visit(m.ProtoReflect(), &f)
	if f.problem == nil {
		f.problem = violation(m)
	}
	return f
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
func (c *Checker) visit(m protoreflect.Message, f *findings) {
	if extension, ok := m.Interface().(*anypb.Any); ok {
		f.merge(c.extension(extension))
		return
	}
	if m.Descriptor().ParentFile().Package() == "google.protobuf" {
		return
	}
	f.merge(findings{loadTimeProblem(m.Interface()), requiredCollector(m.Interface())})
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.Message() == nil, field.IsMap() && field.MapValue().Message() == nil:
		case field.IsMap():
			for _, item := range v.Map().Range {
				c.visit(item.Message(), f)
			}
		case field.IsList():
			for i := range v.List().Len() {
				c.visit(v.List().Get(i).Message(), f)
			}
		default:
			c.visit(v.Message(), f)
		}
		return true
	})
}

func (f *findings) merge(other findings) {
	if other.problem != nil && (f.problem == nil || other.problem.Text < f.problem.Text) {
		f.problem = other.problem
	}
	f.collector = max(f.collector, other.collector)
}

func (c *Checker) extension(config *anypb.Any) findings {
	key := extensionKey{config.GetTypeUrl(), sha256.Sum256(config.GetValue())}
	f, cached := c.extensions[key]
	if cached {
		return f
	}
	if m, err := config.UnmarshalNew(); err == nil {
		f = c.inspect(unwrap(m))
	}
	c.extensions[key] = f
	return f
}

// unwrap returns the message inside a TypedStruct, which istiod passes to Envoy without validation. It returns m if the
// content cannot be decoded, because Envoy's JSON parser is more lenient than Go's.
func unwrap(m proto.Message) proto.Message {
	typed, ok := m.(interface {
		GetTypeUrl() string
		GetValue() *structpb.Struct
	})
	if !ok {
		return m
	}
	inner, typeErr := (&anypb.Any{TypeUrl: typed.GetTypeUrl()}).UnmarshalNew()
	text, err := protojson.Marshal(typed.GetValue())
	if typeErr != nil || err != nil || protojson.Unmarshal(text, inner) != nil {
		return m
	}
	return inner
}
