// Package xds predicts the listeners, route configurations, clusters, endpoints, extension
// configurations and name tables of each proxy. Its subpackages build the resources, and this
// package decides which proxies share them.
//
// Each distinct resource is built once as a go-control-plane message, measured with proto.Size and
// then discarded. Its name, parts and size all come from that message.
//
// Zones share listeners and routes: scopes with the same Key.ForRouting differ only in clusters and endpoints (zones.go). Tracing
// makes a listener's size depend on the name of the scope's first proxy, so listener.Builder.Resize keeps one copy for each size.
// The copies have the same Message.
//
// A change reuses the earlier prediction (earlier.go). After a route changes, only the virtual hosts of the route's hosts are
// rebuilt, and both sides have the same lists of clusters and, for an HTTP route, of listeners. After only Sidecars change, no
// cluster or inbound listener is built again.
package xds
