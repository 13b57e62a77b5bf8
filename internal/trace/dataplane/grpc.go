package dataplane

import (
	"cmp"
	"net/http"

	"google.golang.org/genproto/googleapis/rpc/code"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// GRPCStatus returns the name of the status that a gRPC client receives when a proxy responds itself.
func GRPCStatus(o *calls.Outcome) string { return cmp.Or(o.GRPC, grpcCode(o.Status)).String() }

// grpcCode converts the HTTP status of a proxy's own response, which a gRPC client receives with
// HTTP status 200 (Envoy source/common/grpc/common.cc, httpToGrpcStatus).
func grpcCode(status int) code.Code {
	switch status {
	case http.StatusBadRequest:
		return code.Code_INTERNAL
	case http.StatusUnauthorized:
		return code.Code_UNAUTHENTICATED
	case http.StatusForbidden:
		return code.Code_PERMISSION_DENIED
	case http.StatusNotFound:
		return code.Code_UNIMPLEMENTED
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return code.Code_UNAVAILABLE
	}
	return code.Code_UNKNOWN
}
