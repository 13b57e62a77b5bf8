// Package scope selects the inputs of a proxy's configuration: the services that it imports, the
// VirtualServices and DestinationRules that apply, and a gateway's servers. It records the reason
// for each decision, and runs once per scope key. Package xds turns the result into Envoy
// resources.
//
// A default scope is the common scope with overrides. The common scope is that of a namespace without resources of its own.
// Overrides lists the hosts for which a namespace has other services or DestinationRules, and the routes that treat it differently.
// The builders rebuild only the clusters and virtual hosts of those hosts, and the listeners of their ports. If an override competes
// with another virtual host for a domain, istiod's order decides, so they rebuild the routes of that port. An EnvoyFilter patches a
// copy. TestDefaultScopesEqualCompleteBuilds compares the result with scopes that share nothing.
package scope
