// Package listener builds outbound, inbound and gateway listeners (LDS).
//
// Equal outbound listeners are built once, across proxy versions and, unless an EnvoyFilter applies, both sides of a change. Their
// key in outbound_key.go names each attribute that the builder reads. Give a new attribute a field there, and a case in
// TestOutboundKeyHasEveryAttribute.
package listener
