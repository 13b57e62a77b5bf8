package envoy

import (
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// PreserveCase keeps the case of HTTP/1 headers.
func PreserveCase() *corev3.Http1ProtocolOptions {
	return &corev3.Http1ProtocolOptions{HeaderKeyFormat: &corev3.Http1ProtocolOptions_HeaderKeyFormat{
		HeaderFormat: &corev3.Http1ProtocolOptions_HeaderKeyFormat_StatefulFormatter{
			StatefulFormatter: &corev3.TypedExtensionConfig{
				Name:        "preserve_case",
				TypedConfig: &anypb.Any{TypeUrl: "type.googleapis.com/envoy.extensions.http.header_formatters.preserve_case.v3.PreserveCaseFormatterConfig"},
			},
		},
	}}
}

// ParseDuration reads a Go duration; nil: empty or not a duration.
func ParseDuration(s string) *durationpb.Duration {
	if s == "" {
		return nil
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		return nil
	}
	return durationpb.New(d)
}

// Unsigned is nil for nil and for negative values.
func Unsigned(v *wrapperspb.Int32Value) *wrapperspb.UInt32Value {
	if v == nil || v.GetValue() < 0 {
		return nil
	}
	return wrapperspb.UInt32(uint32(v.GetValue()))
}
