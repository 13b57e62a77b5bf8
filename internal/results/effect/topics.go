package effect

import "github.com/mesh-audit/mesh-audit/audit/result"

// The topics of the limitations that a repository often has many of. All limitations of a topic have the same remedy.
const (
	NotDownloadedTopic   result.GapTopic = "not-downloaded" // a chart or resource that --allow-network would download
	OtherRepositoryTopic result.GapTopic = "other-repository"
	UnreleasedChartTopic result.GapTopic = "unreleased-chart" // omitted, because no release refers to it
	DefaultValuesTopic   result.GapTopic = "default-values"   // rendered, although no release refers to it
	AssumedValuesTopic   result.GapTopic = "assumed-values"   // rendered, although the input lacks some of its values
	AssumedGatewayTopic  result.GapTopic = "assumed-gateway"
	AssumedServiceTopic  result.GapTopic = "assumed-service"
	AssumedJWKSTopic     result.GapTopic = "assumed-jwks"
)
