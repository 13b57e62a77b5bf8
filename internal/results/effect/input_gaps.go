package effect

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// FailedDownload describes a chart or remote resource that could not be downloaded. Every report lists these gaps.
// A temporary failure blocks all checks, so that an outage cannot turn a failure into a pass.
func FailedDownload(name string, declared result.Source, m Message, isTemporary bool) result.Gap {
	object := result.Ref{Kind: DownloadKind, Name: name, Source: declared}
	gap := result.Gap{Kind: result.Unmodelled, Code: failedDownloadCode, Object: object, All: true, Counted: true}
	if isTemporary {
		gap.Blocks = result.BlocksAll
		m = m.Next("The failure might be temporary, so wait, and then retry the command.")
	}
	return m.Describe(gap)
}

// DownloadKind is the kind of a failed download's object, which is not a resource.
const DownloadKind = "Download"

// IsFailedDownload recognizes the result of FailedDownload.
func IsFailedDownload(gap result.Gap) bool { return gap.Code == failedDownloadCode }

// MarkStoredDownloads adds the code to the failed downloads in a snapshot or report of an earlier release.
func MarkStoredDownloads(gaps []result.Gap) {
	for i := range gaps {
		if gaps[i].Code == "" && gaps[i].Object.Kind == DownloadKind {
			gaps[i].Code = failedDownloadCode
		}
	}
}

// The codes of the gaps in this file.
const (
	failedDownloadCode result.GapCode = "failed-download"
	SecretNumberCode   result.GapCode = "secret-number"
	DroppedPathsCode   result.GapCode = "dropped-paths"
)

// NoGatewayPodsCode is the code of the gap which records that the pods of a Gateway are probably absent.
const NoGatewayPodsCode result.GapCode = "no-gateway-pods"

// SecretNumber describes a field of a route or policy, such as spec.http[0].timeout, that was rendered from a placeholder number.
func SecretNumber(object result.Ref, field string) result.Gap {
	return result.Gap{Kind: result.Assumed, Object: object, Counted: true, Code: SecretNumberCode, Field: field,
		Text: field + " depends on a number from a Secret, so its value is unknown. The analysis uses a placeholder."}
}

// SecretField returns the field of a gap from SecretNumber.
func SecretField(gap result.Gap) (field string, ok bool) {
	return gap.Field, gap.Code == SecretNumberCode
}

// routeDetails maps the fields of a VirtualService or HTTPRoute to the details that they set, by their names in a test file.
var routeDetails = [][2]string{
	{".timeout", "timeout"}, {".retr", "retries"}, {".delay", "delay"}, {".mirror", "mirrors"}, {".requestMirror", "mirrors"},
	{".weight", "weights"}, {".headers.re", "header"}, {"HeaderModifier", "header"}, {".cors", "header"},
}

// RouteDetail returns the detail of an outcome that a field sets. It is empty if the field can decide the outcome itself.
func RouteDetail(field string) string {
	for _, row := range routeDetails {
		if strings.Contains(field, row[0]) {
			return row[1]
		}
	}
	return ""
}

// DroppedPaths describes paths of a gateway's host that lose their route to a Service, so that the default backend receives them.
func DroppedPaths(service result.Ref, host string, paths []string, backend string) result.Gap {
	gap := Unknown(DroppedPathsCode, service,
		Problem("requests for %s on %s now reach %s instead of %s.",
			strings.Join(paths, ", "), host, strings.TrimSuffix(backend, ".svc.cluster.local"), service.Name+"."+service.Namespace).
			Next("Restore the route, unless the default route's backend serves these paths."))
	gap.Digest = Digest(host, paths, backend)
	return gap
}

// Digest returns a value for Gap.Digest, so that accepting the gap covers only these facts.
func Digest(facts ...any) string {
	return fmt.Sprintf("%.4x", sha256.Sum256(fmt.Appendln(nil, facts...)))
}

// UnrecognizedIstiodCode marks the assumption of a default installation, if the input seems to have an istiod. Every report shows it.
const UnrecognizedIstiodCode result.GapCode = "unrecognized-istiod"
