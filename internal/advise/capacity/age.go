package capacity

import (
	"fmt"
	"math"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const ageFlag = "--keepaliveMaxServerConnectionAge"

// chartAge is what the chart sets it to, in seconds.
const chartAge = 1800

// ConnectionAge is after how many seconds istiod ends a connection, so that it is
// made anew, on any pod. The binary never does without the flag, which the chart
// sets (CP-6; pkg/keepalive/options.go).
func ConnectionAge(i *snapshot.Istiod) result.Figure {
	if i == nil {
		return result.Figure{Value: chartAge, From: result.Presumed, Text: "Helm chart default, because the input has no istiod Deployment"}
	}
	value, set := ageArgument(i.Args)
	if !set {
		return result.Figure{From: result.Published, Text: ageFlag + " is not set"}
	}
	age, wrong := ageOf(value)
	if wrong != "" {
		return result.Figure{Value: chartAge, From: result.Presumed, Text: "a maximum connection age of 30m, because " + wrong}
	}
	return result.Figure{Value: int64(math.Ceil(age.Seconds())), From: result.Given, Text: ageFlag}
}

// ageArgument is the flag's value: the last one counts.
func ageArgument(args []string) (value string, set bool) {
	for n, arg := range args {
		if text, found := strings.CutPrefix(arg, ageFlag+"="); found {
			value, set = text, true
		} else if arg == ageFlag && n+1 < len(args) {
			value, set = args[n+1], true
		}
	}
	return value, set
}

// ageOf reads the flag's value, with which istiod does not start if it is wrong; 0 is
// gRPC's way to say for ever.
func ageOf(value string) (age time.Duration, wrong string) {
	age, err := time.ParseDuration(value)
	if err != nil || age < 0 {
		return 0, fmt.Sprintf("%s %q is not a valid duration", ageFlag, value)
	}
	return age, ""
}

// stay says how long connections stay on their pod.
func stay(age result.Figure) string {
	if age.Value == 0 {
		return "indefinitely, because " + endless(age)
	}
	return "for up to " + duration.HumanDuration(time.Duration(age.Value)*time.Second)
}

// endless says why connections have no end.
func endless(age result.Figure) string {
	if age.From == result.Given {
		return age.Text + " is 0"
	}
	return ageFlag + " is not set"
}
