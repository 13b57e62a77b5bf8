// Package istiodenv classifies istiod's environment variables by their effect on the analysis.
// It imports only the standard library, because the conformance module links its files.
package istiodenv

import (
	"strconv"
	"strings"
)

// Variables that other packages read by name.
const (
	CompliancePolicy   = "COMPLIANCE_POLICY"
	InferenceExtension = "ENABLE_GATEWAY_API_INFERENCE_EXTENSION"
)

// Effect is what a variable changes.
type Effect int

// The effects of a variable.
const (
	Foreign     Effect = iota // not a feature flag, such as POD_NAME
	None                      // changes neither the configuration of a proxy nor the outcome of a request
	Tuning                    // changes only istiod's capacity or push rate
	Operational               // changes no proxy's configuration, but can keep a proxy from getting it
	Modeled                   // is an input of the analysis
	Unmodeled                 // can change a proxy's configuration in a way that is not predicted
)

// Variable describes an environment variable of istiod.
type Variable struct {
	Effect Effect
	// Default is the default of an unmodeled boolean flag, or empty. The prediction is correct for that value.
	Default string
	// RetiredIn is the first minor version of Istio 1.x that ignores an unmodeled variable, or 0.
	RetiredIn int
	// IsShared is true if gateways or applications also read the variable.
	IsShared bool
}

var byName = func() map[string]Variable {
	variables := map[string]Variable{}
	for _, row := range table {
		for _, name := range row.names {
			variables[name] = row.Variable
		}
	}
	return variables
}()

// IsListed reports whether the table has a variable.
func IsListed(name string) bool { return byName[name].Effect != Foreign }

// Lookup describes a variable. A name that only resembles Istio's flags is unmodeled, because vendors add their own.
func Lookup(name string) Variable {
	if !IsListed(name) && hasFlagPrefix(name) {
		return Variable{Effect: Unmodeled}
	}
	return byName[name]
}

func hasFlagPrefix(name string) bool {
	return strings.HasPrefix(name, "PILOT_") || strings.HasPrefix(name, "ENABLE_")
}

// IsRetired reports whether Istio 1.minor ignores the variable.
func (v Variable) IsRetired(minor int) bool { return v.RetiredIn != 0 && minor >= v.RetiredIn }

// IsLimitation reports whether a value can make Istio 1.minor differ from the prediction.
func (v Variable) IsLimitation(minor int, value string) bool {
	enabled, err := strconv.ParseBool(value)
	isDefault := err == nil && strconv.FormatBool(enabled) == v.Default
	return v.Effect == Unmodeled && !v.IsRetired(minor) && !isDefault
}

// IsAnalyzed reports whether a prediction or a capacity estimate uses the variable's value.
func (v Variable) IsAnalyzed() bool { return v.Effect == Modeled || v.Effect == Tuning }

// Analyzed returns the names of the variables for which IsAnalyzed is true.
func Analyzed() map[string]bool {
	names := map[string]bool{}
	for name, variable := range byName {
		if variable.IsAnalyzed() {
			names[name] = true
		}
	}
	return names
}

// IsNameAlwaysStored reports whether every release of mesh-audit records that a variable is set.
func IsNameAlwaysStored(name string) bool { return hasFlagPrefix(name) }

// IsNameStored reports whether a snapshot records that a variable is set, even without its value.
func IsNameStored(name string) bool {
	variable := Lookup(name)
	return IsNameAlwaysStored(name) || variable.Effect == Unmodeled && variable.RetiredIn == 0
}
