// Package e2e runs the built plugin through a real kubectl against a real API
// server and a real istiod on loopback (make e2e). The tests fail if a binary is missing.
package e2e
