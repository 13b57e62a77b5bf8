// Package sharedroutes applies the overrides of a sidecar's route configuration to its Envoy message.
//
// A namespace can call its own services by short names. These add domains, but never change a route. Commands keep them in
// Resource.Overrides (audit.Options.SharedRoutes), whereas JSON and other callers get complete copies. Resource.AllParts applies
// them. Resource.Message lacks them: pass them in calls.Messages, or use Message.
package sharedroutes
