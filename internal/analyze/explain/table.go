package explain

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// row describes one reason for the outcome of a request. explain, test, diff and lint all read these rows.
type row struct {
	// text describes the outcome in one sentence.
	text func(*traced) string
	// causes returns the objects and settings to blame, most important first.
	causes func(*traced) []result.Cause
	// fixes proposes edits for one of the causes. An edit is printed only if it changes the outcome. nil proposes nothing.
	fixes func(*traced, *result.Cause) []result.Fix
	// mistake marks a failure that is always a configuration error. lint reports a route whose requests always end this way.
	mistake bool
	// excused exempts some cases of a mistake, given their main cause. It can be nil.
	excused func(*traced, *result.Cause) bool
}

// table has a row for every dataplane.Reason. TestEveryReason also requires an example for each.
var table map[dataplane.Reason]row

// The table is filled here because a failed authorization check is explained with the table itself.
func init() {
	table = map[dataplane.Reason]row{
		// The request succeeds.
		"":                          {text: deliveredText, causes: deliveryCauses},
		dataplane.Redirected:        {text: deliveredText, causes: deliveryCauses},
		dataplane.RedirectedToHTTPS: {text: deliveredText, causes: deliveryCauses},
		dataplane.Passthrough:       {text: passthroughText, causes: passthroughCauses, fixes: editCause},
		dataplane.NotCaptured:       {text: notCapturedText, causes: deliveryCauses, fixes: editCause},
		dataplane.UndeclaredPort:    {text: undeclaredPortText, causes: deliveryCauses, fixes: editCause},

		// DNS, Services and NetworkPolicies.
		dataplane.NoSuchHost:             {text: cannotConnect, causes: noSuchHostCauses, fixes: editCause},
		dataplane.ServiceNotInInput:      {text: dependsOn, causes: serviceNotInInputCauses},
		dataplane.DNSProxyRequired:       {text: dependsOn, causes: dnsProxyCauses},
		dataplane.NoServicePort:          {text: cannotConnect, causes: noServicePortCauses, fixes: editCause},
		dataplane.AllocatedAddress:       {text: cannotConnect, causes: allocatedAddressCauses, fixes: editCause},
		dataplane.NoLocalEndpoints:       {text: cannotConnect, causes: noLocalEndpointsCauses},
		dataplane.NoEndpoints:            {text: cannotConnect, causes: noEndpointsCauses, fixes: editCause},
		dataplane.HeadlessTargetPort:     {text: headlessPortText, causes: afterBypass(headlessPortCauses), fixes: editCause},
		dataplane.NotExposed:             {text: notListeningText, causes: notListeningCauses, fixes: editCause},
		dataplane.NoGateway:              {text: notListeningText, causes: notListeningCauses, fixes: editCause},
		dataplane.BalancerRequiresTLS:    {text: cannotConnect, causes: decidingObject},
		dataplane.BlockedByNetworkPolicy: {text: blockedText, causes: blockedPortCauses, fixes: editCause},
		dataplane.DNSBlocked:             {text: blockedText, causes: blockedCauses, fixes: editCause},
		dataplane.IstiodBlocked:          {text: istiodBlockedText, causes: blockedCauses, fixes: editCause},
		dataplane.NetworkPolicyUnknown:   {text: dependsOn, causes: blockedCauses},

		// Envoy's listeners, routes and clusters.
		dataplane.NoListener:    {text: noListenerText, causes: noListenerCauses, fixes: editCause},
		dataplane.NoFilterChain: {text: noFilterChainText, causes: noFilterChainCauses, fixes: editCause},
		dataplane.NoRoute:       {text: noRouteText, causes: afterBypass(noRouteCauses), fixes: editCause},
		dataplane.NoCluster:     {text: noClusterText, causes: afterBypass(noClusterCauses), fixes: editCauseOrAddRule},
		dataplane.NoHealthyUpstream: {
			text: noUpstreamText, causes: afterBypass(noUpstreamCauses), fixes: editCause, mistake: true, excused: lacksEndpoints,
		},
		dataplane.RegistryOnly:        {text: registryOnlyText, causes: registryOnlyCauses, fixes: editCause},
		dataplane.ReservedPort:        {text: reservedPortText, causes: reservedPortCauses},
		dataplane.SNINotResolved:      {text: sniNotResolvedText, causes: sniNotResolvedCauses, mistake: true},
		dataplane.CapturedByOtherHost: {text: otherHostText, causes: otherHostCauses, fixes: editCause},
		dataplane.ProtocolMismatch:    {text: protocolText, causes: afterBypass(protocolCauses), fixes: editCause},
		dataplane.DirectResponse:      {text: directResponseText, causes: directResponseCauses},
		dataplane.FaultInjected:       {text: faultText, causes: afterBypass(faultCauses)},
		dataplane.RoutingLoop:         {text: routingLoopText, causes: routingLoopCauses, mistake: true},
		dataplane.RedirectLoop:        {text: redirectLoopText, causes: redirectLoopCauses},
		dataplane.CalloutFailed:       {text: calloutText, causes: calloutCauses, fixes: editCause},
		dataplane.ConfigRejected:      {text: configRejectedText, causes: configRejectedCauses, fixes: editCause},
		dataplane.RejectedByProxy:     {text: rejectedText, causes: rejectedCauses, fixes: editCause, mistake: true, excused: rejectsClient},
		dataplane.NotModeled:          {text: notModeledText, causes: afterBypass(notModeledCauses)},

		// What one proxy sends to the next hop.
		dataplane.InvalidRequest:        {text: invalidRequestText, causes: invalidRequestCauses},
		dataplane.RequestTimeout:        {text: timeoutText, causes: timeoutCauses},
		dataplane.ProxyProtocolMismatch: {text: proxyProtocolText, causes: proxyProtocolCauses},
		dataplane.MTLSNotTerminated:     {text: notTerminatedText, causes: notTerminatedCauses},
		dataplane.OriginalDestination:   {text: originalDestinationText, causes: originalDestinationCauses, mistake: true},
		dataplane.UpgradeOverHTTP2:      {text: dependsOn, causes: upgradeCauses},
		dataplane.MalformedHTTP2:        {text: malformedText, causes: malformedCauses},
		dataplane.EndpointNotResolved:   {text: unresolvedText, causes: unresolvedCauses},

		// Authentication and authorization.
		dataplane.DeniedByPolicy:   {text: deniedText, causes: deniedCauses, fixes: editCause},
		dataplane.InvalidToken:     {text: invalidTokenText, causes: afterBypass(invalidTokenCauses), fixes: editCause},
		dataplane.AuthorizerFailed: {text: authorizerText, causes: authorizerCauses, fixes: editCauseOrAddRule},

		// TLS and protocol detection.
		dataplane.WrongServerIdentity:     {text: wrongIdentityText, causes: wrongIdentityCauses, mistake: true},
		dataplane.MTLSWithoutSidecar:      {text: noSidecarText, causes: noSidecarCauses},
		dataplane.MTLSToExcludedPort:      {text: excludedPortText, causes: excludedPortCauses},
		dataplane.MTLSToExternalHost:      {text: externalMTLSText, causes: clientTLSCauses},
		dataplane.DoubleTLS:               {text: doubleTLSText, causes: doubleTLSCauses},
		dataplane.InvalidTrustRoots:       {text: trustRootsText, causes: trustRootsCauses, mistake: true},
		dataplane.TLSToPlaintextPort:      {text: tlsToPlaintextText, causes: tlsToPlaintextCauses, fixes: editCause},
		dataplane.PlaintextToTLSPort:      {text: plaintextToTLSText, causes: plaintextToTLSCauses},
		dataplane.CertificateNameMismatch: {text: dependsOn, causes: certificateNameCauses},
		dataplane.PrivateCertificate:      {text: dependsOn, causes: privateCertificateCauses},
		dataplane.ServerFirstStall:        {text: dependsOn, causes: serverFirstCauses},

		// Ambient mode.
		dataplane.AmbientMode:          {text: dependsOn, causes: ambientDisabledCauses},
		dataplane.UnknownToZtunnel:     {text: ztunnelClosesText, causes: unknownToZtunnelCauses, fixes: editCause},
		dataplane.WaypointUnavailable:  {text: ztunnelClosesText, causes: waypointUnavailableCauses},
		dataplane.PlaintextToStrictVM:  {text: strictVMText, causes: virtualMachineCauses},
		dataplane.PlaintextToGuardedVM: {text: dependsOn, causes: virtualMachineCauses},

		// The client or the server cannot start or stay ready.
		dataplane.ProxyOutOfMemory:     {text: startupText, causes: startupCauses},
		dataplane.InjectionRejected:    {text: startupText, causes: startupCauses},
		dataplane.InitContainerBlocked: {text: startupText, causes: startupCauses},
		dataplane.NoClusterDNS:         {text: startupText, causes: startupCauses},
		dataplane.NodeDNSUnknown:       {text: dependsOn, causes: startupCauses},
		dataplane.ProbeFails:           {text: startupText, causes: startupCauses},
		dataplane.ProbeMayBeBlocked:    {text: dependsOn, causes: startupCauses},
		dataplane.ZtunnelUntrusted:     {text: message, causes: startupCauses},

		dataplane.RootCertificateUnknown: {text: dependsOn, causes: startupCauses},

		// Several clusters.
		dataplane.EndpointsNotInInput:   {text: dependsOn, causes: missingClustersCauses},
		dataplane.ServiceInOtherCluster: {text: otherClusterText, causes: otherClusterCauses},
		dataplane.NoNetworkGateway:      {text: message, causes: unconnectedCauses, mistake: true},
		dataplane.NetworkGatewayUnknown: {text: dependsOn, causes: unconnectedCauses},
		dataplane.NetworkGatewayDown:    {text: gatewayDownText, causes: gatewayDownCauses, mistake: true},
		dataplane.WrongRemoteIdentity:   {text: remoteIdentityText, causes: remoteIdentityCauses, mistake: true},
		dataplane.ZtunnelInOtherNetwork: {text: message, causes: ztunnelNetworkCauses},
		dataplane.RemotePodOutsideMesh:  {text: message, causes: remotePodCauses, mistake: true},
	}
}
