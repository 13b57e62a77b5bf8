package mesh

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/resource/istiodenv"
)

// variableChoices has the words that some variables accept besides true and false (Istio pilot/pkg/features).
var variableChoices = map[string][]string{
	"ENABLE_NATIVE_SIDECARS":       {"auto"},
	"PILOT_JWT_ENABLE_REMOTE_JWKS": {"istiod", "hybrid", "envoy"},
}

// CheckVariable rejects an assignment that is not KEY=VALUE, or whose value istiod would ignore because it cannot parse it.
func CheckVariable(assignment string) error {
	name, value, found := strings.Cut(assignment, "=")
	if !found || name == "" {
		return errors.New("must be KEY=VALUE")
	}
	if expected := expectedValue(name, value); expected != "" {
		return fmt.Errorf("istiod would ignore this value. Specify %s", expected)
	}
	return nil
}

// expectedValue describes the valid values of a variable. It is empty if the value is valid, or if the type is unknown.
func expectedValue(name, value string) string {
	_, err := strconv.ParseBool(value)
	isBoolean := err == nil
	if choices := variableChoices[name]; choices != nil && !isBoolean && !slices.Contains(choices, value) {
		return strings.Join(choices, ", ") + ", true or false"
	}
	if istiodenv.Lookup(name).Default != "" && !isBoolean {
		return "true or false"
	}
	i := slices.IndexFunc(flags, func(f flag) bool { return f.name == name })
	if i < 0 || flags[i].set(&Flags{}, value) == nil {
		return ""
	}
	switch {
	case flags[i].set(&Flags{}, "true") == nil:
		return "true or false"
	case flags[i].set(&Flags{}, time.Second.String()) == nil:
		return "a duration, such as 5s"
	}
	return "a number"
}
