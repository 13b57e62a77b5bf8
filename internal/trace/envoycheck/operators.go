package envoycheck

import (
	"fmt"
	"slices"
	"strings"
)

// commandFamilies are the first words of Envoy's command operators.
var commandFamilies = strings.Fields(`ACCESS BYTES CEL CLUSTER COALESCE COMMON CONNECTION CUSTOM DOWNSTREAM DURATION DYNAMIC EMIT
	ENVIRONMENT FILE FILTER GRPC HOSTNAME LISTENER LOCAL METADATA PACKETS PATH PER PROTOCOL QUERY REQ REQUEST REQUESTED RESP RESPONSE
	ROUNDTRIP ROUTE SECRET SPAN START STREAM TLS TRACE TRAILER TYPED UNIQUE UPSTREAM VIRTUAL XFCC`)

// operators are from Envoy's docs/root/configuration/advanced/substitution_formatter.rst.
var operators = slices.Concat(
	strings.Fields(`ACCESS_LOG_TYPE BYTES_RECEIVED BYTES_RETRANSMITTED BYTES_SENT CEL CLUSTER_METADATA COALESCE COMMON_DURATION
		CONNECTION_ID CONNECTION_TERMINATION_DETAILS CUSTOM_FLAGS DURATION DYNAMIC_METADATA EMIT_TIME EMIT_TIME_LOCAL ENVIRONMENT
		FILE_CONTENT FILTER_CHAIN_NAME FILTER_STATE GRPC_STATUS GRPC_STATUS_NUMBER HOSTNAME LOCAL_REPLY_BODY METADATA
		PACKETS_RETRANSMITTED PATH PER_REQUEST_STATE PROTOCOL QUERY_PARAM QUERY_PARAMS REQ REQ_WITHOUT_QUERY REQUEST_DURATION
		REQUEST_HEADER REQUEST_HEADERS_BYTES REQUEST_TX_DURATION REQUESTED_SERVER_NAME RESP RESPONSE_CODE RESPONSE_CODE_DETAILS
		RESPONSE_DURATION RESPONSE_FLAGS RESPONSE_FLAGS_LONG RESPONSE_HEADER RESPONSE_HEADERS_BYTES RESPONSE_TRAILER
		RESPONSE_TRAILERS_BYTES RESPONSE_TX_DURATION ROUNDTRIP_DURATION ROUTE_NAME SECRET SPAN_ID START_TIME START_TIME_LOCAL STREAM_ID
		TLS_JA3_FINGERPRINT TLS_JA4_FINGERPRINT TRACE_ID TRAILER TYPED_CEL UNIQUE_ID VIRTUAL_CLUSTER_NAME`),
	prefixed("DOWNSTREAM_", connectionOperators+` DIRECT_LOCAL_ADDRESS DIRECT_LOCAL_ADDRESS_ENDPOINT_ID DIRECT_LOCAL_ADDRESS_WITHOUT_PORT
		DIRECT_LOCAL_PORT DIRECT_REMOTE_ADDRESS DIRECT_REMOTE_ADDRESS_WITHOUT_PORT DIRECT_REMOTE_PORT HANDSHAKE_DURATION
		LOCAL_ADDRESS_ENDPOINT_ID LOCAL_EMAIL_SAN LOCAL_OTHERNAME_SAN LOCAL_SUBJECT PEER_CHAIN_FINGERPRINTS_1 PEER_CHAIN_FINGERPRINTS_256
		PEER_CHAIN_SERIALS PEER_EMAIL_SAN PEER_FINGERPRINT_1 PEER_FINGERPRINT_256 PEER_ISSUER_FINGERPRINT_256 PEER_ISSUER_SERIAL
		PEER_OTHERNAME_SAN PEER_SERIAL`),
	prefixed("UPSTREAM_", connectionOperators+` CLUSTER CLUSTER_RAW CONNECTION_ID CONNECTION_IDS_ATTEMPTED CONNECTION_POOL_READY_DURATION
		FILTER_STATE HOST HOST_NAME HOST_NAME_WITHOUT_PORT HOST_NAMES_ATTEMPTED HOST_NAMES_ATTEMPTED_WITHOUT_PORT HOSTS_ATTEMPTED
		HOSTS_ATTEMPTED_WITHOUT_PORT METADATA PROTOCOL REMOTE_ADDRESS_ENDPOINT_ID REQUEST_ATTEMPT_COUNT SERVER_NAME`),
)

// connectionOperators exist for both the downstream and the upstream connection.
const connectionOperators = `DECOMPRESSED_HEADER_BYTES_RECEIVED DECOMPRESSED_HEADER_BYTES_SENT DETECTED_CLOSE_TYPE HEADER_BYTES_RECEIVED
	HEADER_BYTES_SENT LOCAL_ADDRESS LOCAL_ADDRESS_WITHOUT_PORT LOCAL_CLOSE_REASON LOCAL_DNS_SAN LOCAL_IP_SAN LOCAL_PORT LOCAL_URI_SAN
	PEER_CERT PEER_CERT_V_END PEER_CERT_V_START PEER_DNS_SAN PEER_IP_SAN PEER_ISSUER PEER_SUBJECT PEER_URI_SAN REMOTE_ADDRESS
	REMOTE_ADDRESS_WITHOUT_PORT REMOTE_PORT TLS_CIPHER TLS_GROUP TLS_SESSION_ID TLS_VERSION TRANSPORT_FAILURE_REASON WIRE_BYTES_RECEIVED
	WIRE_BYTES_SENT`

func prefixed(prefix, names string) []string {
	out := strings.Fields(names)
	for i := range out {
		out[i] = prefix + out[i]
	}
	return out
}

// synonyms pairs the terms of other proxies with Envoy's.
var synonyms = [][2]string{
	{"_STATUS", "_CODE"}, {"_STATUS_CODE", "_CODE"}, {"_IP", "_ADDRESS_WITHOUT_PORT"}, {"_ADDR", "_ADDRESS"}, {"_TIME", "_DURATION"},
	{"REQ_ID", "STREAM_ID"}, {"REQUEST_ID", "STREAM_ID"},
}

// newestKnown is the last minor version of Envoy whose operators are listed.
const newestKnown = 40

// addedOperators has the operators that "envoy --mode validate" accepts from each minor version on. Versions before 1.36 are
// assumed to have the operators of 1.36.
var addedOperators = map[int][]string{
	37: strings.Fields(`DOWNSTREAM_DIRECT_LOCAL_ADDRESS_ENDPOINT_ID DOWNSTREAM_LOCAL_ADDRESS_ENDPOINT_ID UPSTREAM_REMOTE_ADDRESS_ENDPOINT_ID`),
	38: strings.Fields(`DOWNSTREAM_DETECTED_CLOSE_TYPE DOWNSTREAM_LOCAL_CLOSE_REASON DOWNSTREAM_PEER_ISSUER_FINGERPRINT_256
		DOWNSTREAM_PEER_ISSUER_SERIAL QUERY_PARAMS SPAN_ID UPSTREAM_CONNECTION_IDS_ATTEMPTED UPSTREAM_DETECTED_CLOSE_TYPE
		UPSTREAM_HOSTS_ATTEMPTED UPSTREAM_HOSTS_ATTEMPTED_WITHOUT_PORT UPSTREAM_HOST_NAMES_ATTEMPTED
		UPSTREAM_HOST_NAMES_ATTEMPTED_WITHOUT_PORT UPSTREAM_LOCAL_CLOSE_REASON`),
	39: strings.Fields(`DOWNSTREAM_TLS_GROUP UPSTREAM_SERVER_NAME UPSTREAM_TLS_GROUP`),
	40: strings.Fields(`DOWNSTREAM_CX_RTT LISTENER_NAME ROUTE_RESOLUTION_COUNT ROUTE_RESOLUTION_TIME_US`),
}

// The operators that require an argument in parentheses, and those that can have one. The others take none.
var (
	requireArgument = strings.Fields(`CEL CLUSTER_METADATA COALESCE COMMON_DURATION DYNAMIC_METADATA ENVIRONMENT FILE_CONTENT FILTER_STATE
		METADATA PER_REQUEST_STATE QUERY_PARAM REQ REQUEST_HEADER REQ_WITHOUT_QUERY RESP RESPONSE_HEADER RESPONSE_TRAILER SECRET
		STREAM_INFO_REQ TRAILER TYPED_CEL UPSTREAM_FILTER_STATE UPSTREAM_METADATA XFCC_VALUE`)
	allowArgument = strings.Fields(`DOWNSTREAM_DIRECT_LOCAL_ADDRESS_WITHOUT_PORT DOWNSTREAM_DIRECT_REMOTE_ADDRESS_WITHOUT_PORT
		DOWNSTREAM_LOCAL_ADDRESS_WITHOUT_PORT DOWNSTREAM_PEER_CERT_V_END DOWNSTREAM_PEER_CERT_V_START DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT
		EMIT_TIME EMIT_TIME_LOCAL GRPC_STATUS PATH QUERY_PARAMS REQUESTED_SERVER_NAME RESPONSE_CODE_DETAILS START_TIME START_TIME_LOCAL
		UPSTREAM_LOCAL_ADDRESS_WITHOUT_PORT UPSTREAM_PEER_CERT_V_END UPSTREAM_PEER_CERT_V_START UPSTREAM_REMOTE_ADDRESS_WITHOUT_PORT`)
)

// checkOperator returns what is wrong with a command operator, or "", and the first version of Envoy that may accept it, or 0.
func checkOperator(name, argument string) (problem string, acceptedFrom int) {
	const unknown = "is not an Envoy command operator"
	for version, names := range addedOperators {
		if slices.Contains(names, name) {
			problem, acceptedFrom = fmt.Sprintf("requires Envoy 1.%d (Istio 1.%d)", version, version-8), version
		}
	}
	switch required := slices.Contains(requireArgument, name); {
	case required && argument == "":
		return "requires an argument in parentheses", 0
	case required:
		return "", 0
	case acceptedFrom == 0 && !slices.Contains(operators, name):
	case argument != "" && !slices.Contains(allowArgument, name):
		return "takes no argument", newestKnown + 1
	default:
		return problem, acceptedFrom
	}
	for _, known := range operators {
		if isMisspelling(name, known) ||
			slices.ContainsFunc(synonyms, func(s [2]string) bool { return strings.Replace(name, s[0], s[1], 1) == known }) {
			return unknown + " (did you mean " + known + "?)", 0
		}
	}
	if family, _, _ := strings.Cut(name, "_"); slices.Contains(commandFamilies, family) {
		return unknown, newestKnown + 1 // most releases add operators
	}
	return unknown, 0
}

// isMisspelling reports whether two names differ by one added, missing or replaced letter, or by two swapped letters.
// Another digit usually means another operator, as in JA3 and JA4.
func isMisspelling(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	swapped := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return (swapped || len(a) <= 1 && len(b) <= 1) && !strings.ContainsAny(a+b, "0123456789")
}
