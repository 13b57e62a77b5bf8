//go:build istio1.32

package report

const (
	// Module is the Istio module that the programs are built with.
	Module = "istio.io/istio v0.0.0-20261107013529-19cc19624069"
	// IstioVersion is the minor version of Module.
	IstioVersion = "1.32"
	// IstioRelease is the version of a generated mesh, and of a proxy whose image tag is not a version.
	IstioRelease = "1.32.0"
)
