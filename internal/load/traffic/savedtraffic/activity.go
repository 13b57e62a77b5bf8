package savedtraffic

// ActivityLabel marks a copy of a series that has only the days of one Activity.
const ActivityLabel = "mesh_audit_activity"

// Activity is what the counters of a series show on a day. A day's queries can be split, so each value is a fact that
// any part of the day can establish.
type Activity string

// The activities of a client's passthrough and black hole traffic, and of a server's plaintext traffic.
const (
	Sent     Activity = "sent"     // the client opened a connection, or sent a request
	Measured Activity = "measured" // the store has the client's byte counts or status codes
	Answered Activity = "answered" // the client received bytes, or a response from the destination
	Denied   Activity = "denied"   // the server responded with HTTP 403 or gRPC's PERMISSION_DENIED
)

// Grew is the activity of any traffic whose request or byte counter is new, or has increased.
const Grew Activity = "grew"

// StreamProtocol is the request_protocol of gRPC's message counter. Such a series does not show that the store counts requests.
const StreamProtocol = "grpc_stream"
