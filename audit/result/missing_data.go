package result

// MissingData explains why the traffic data cannot show whether a client sends a request.
type MissingData struct {
	Reason MissingReason `json:"reason"`
	// What the data lacks, and how to supply it.
	Text string `json:"text"`
}

// MissingReason is what the traffic data lacks.
type MissingReason string

// The reasons why a proxy is no witness for a request.
const (
	ProxyNotScraped    MissingReason = "notScraped"         // the client's proxy is not in the data, or has stopped reporting
	ZtunnelNotScraped  MissingReason = "ztunnelNotScraped"  // the client uses ambient mode, and ztunnel is not in the data
	ClusterNotSelected MissingReason = "clusterNotSelected" // the data has several clusters, and one of them lacks the client
	NoClientSeries     MissingReason = "noClientSeries"     // the metrics lack the series that clients report
	NoTCPSeries        MissingReason = "noTCPSeries"        // the metrics lack TCP connections
	NoHTTPSeries       MissingReason = "noHTTPSeries"       // the metrics lack HTTP requests
	ConnectionsOpen    MissingReason = "connectionsOpen"    // a log omits the connections that are still open
	ReportsDisabled    MissingReason = "telemetryDisabled"  // a Telemetry resource disables the client's metrics or logs
	ShortLivedClient   MissingReason = "shortLivedClient"   // the client's pods can end between two scrapes
	UnnamedDestination MissingReason = "unnamedDestination" // the client has traffic without a host, which might be this request
	RequestNotCaptured MissingReason = "notCaptured"        // the request does not pass through a proxy of the client
	DataExpired        MissingReason = "expired"            // the data is too old
	PeriodTooShort     MissingReason = "shortPeriod"        // the data has less than a week for the client
	JobNotRun          MissingReason = "jobNotRun"          // the client is a CronJob that has not run in the period of the data
	ProxylessClient    MissingReason = "proxyless"          // the client uses proxyless gRPC, so no Envoy reports its requests
)
