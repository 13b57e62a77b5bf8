package lint

import (
	"cmp"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Rule is one thing that can be wrong in a mesh.
type Rule struct {
	ID       string // "MA1004"; permanent
	Name     string // "subset-undefined"
	Severity result.Severity
	Since    string // version of mesh-audit that had it first
	// Needs are the kinds of objects that it relies on: if one could not be read, it is
	// not judged.
	Needs []string
	Run   func(*Pass)
}

// Rules are all rules, sorted by id: MA1 requests fail, MA2 an object changes nothing,
// MA3 calls lead elsewhere, MA4 cost.
var Rules = []*Rule{
	providerClusterMissing,
	routeToHiddenService,
	routeToUnknownDestination,
	subsetUndefined,
	subsetHidden,
	subsetEmpty,
	routeTypeMismatch,
	gatewayPortUnreachable,
	tlsMismatch,
	plaintextToTLSPort,
	grpcOverHTTP1,
	hostReplaced,
	headlessTargetPort,
	referenceRefused,
	serviceWithoutPods,
	httpRuleOnTCP,
	callerUnknown,
	delegateLost,
	injectorMissing,
	targetPortUnknown,
	authorizerMissing,
	requestsToTLSPort,
	tlsInTLS,
	hostOfOtherGateway,
	policyPortOfService,
	tokenNotChecked,
	failsAtGateway,
	gatewayNotAllowed,
	policyHostUnknown,
	redirectToNowhere,
	policyWithoutCall,
	tokenKeysMissing,
	envoyRejectsConfig,
	networkPolicyBlocks,
	originationFails,
	authorizerUnreachable,
	conflictingProviders,
	serverFirstUndeclared,
	preflightDenied,
	challengeUnreachable,
	protocolsDisagree,
	tlsSecretMisplaced,
	nginxSendsHTTP10,
	httpRuleAtZtunnel,
	waypointNotAllowed,
	serviceHiddenFromWaypoint,
	hboneBlocked,
	sourceAddressInTunnel,
	servicePortsDiffer,
	notExposedAcrossNetworks,
	networkLabelsContradict,
	alwaysFails,
	podCannotStart,
	systemClientBlocked,
	edgeCannotConnect,
	virtualServiceNotBound,
	virtualServiceShadowed,
	virtualServicePort80Only,
	destinationRuleNotConsulted,
	destinationRuleLoses,
	sidecarWithoutProxies,
	egressHostWithoutMatch,
	gatewayWithoutProxies,
	serviceEntryShadowed,
	exportToUnknownNamespace,
	configOfNoRevision,
	routeUnreachable,
	virtualServiceNotImported,
	gatewayAPIWithoutEffect,
	policyWithoutWorkload,
	routeTakenAtGateway,
	portSettingUnused,
	annotationAcceptsNothing,
	telemetryLost,
	failoverWithoutDetection,
	patchMatchesNothing,
	wildcardPathsHidden,
	portSettingsDropPolicy,
	meshSettingIgnored,
	podsNeedRestart,
	namespaceNotDiscovered,
	telemetryOverridden,
	exportToEmpty,
	needsWaypoint,
	waypointUnusable,
	gatewayBypassesWaypoint,
	exportToIgnoredByZtunnel,
	policyCopyDiffers,
	policyFieldMisplaced,
	injectionByAnnotation,
	configInWrongCluster,
	tcpEntryTakesPort,
	listenerConflict,
	sidecarWidensScope,
	wildcardRuleHidesSpecific,
	gatewayTakesForeignPods,
	egressPortShadows,
	discoverySelectorsCut,
	sidecarCutsUsedHost,
	httpOn443,
	envoyFilterClusterMissing,
	httpsPortCaptured,
	serversShareCertificate,
	sidecarOmitsNamedHost,
	clusterIPOverlap,
	headlessListeners,
	namespaceUnscoped,
	gatewayUnfiltered,
	portSniffed,
	overBudget,
	proxyOutOfMemory,
	dominantResource,
}

// Find returns the rule with an id or a name; nil: there is none.
func Find(name string) *Rule {
	for _, r := range Rules {
		if strings.EqualFold(r.ID, name) || r.Name == name {
			return r
		}
	}
	return nil
}

// describe is what a report tells of the rule.
func (r *Rule) describe(o *Options) result.LintRule {
	page := r.Page()
	return result.LintRule{ID: r.ID, Name: r.Name, Severity: cmp.Or(o.Severities[r.ID], r.Severity), Title: page.Title, About: page.About}
}
