// Package charts tests chart downloads against a real OCI registry and an HTTP chart repository, both on loopback.
package charts
