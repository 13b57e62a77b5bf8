package inferencepool

import (
	"cmp"
	"encoding/json"
	"slices"
)

// Spec has the fields of an InferencePool that istiod reads.
type Spec struct {
	Selector    map[string]string
	TargetPorts []int32
	AppProtocol string
	Picker      Picker
	PickerField string // where the manifest names the picker
}

type pickerReference struct {
	Name string `json:"name"`
	Port struct {
		Number int `json:"number"`
	} `json:"port"`
	AlphaPort   int    `json:"portNumber"`
	FailureMode string `json:"failureMode"`
}

func (r *pickerReference) picker(port int) Picker {
	return Picker{Name: r.Name, Port: port, FailsOpen: r.FailureMode == "FailOpen"}
}

// ParseSpec decodes a pool's spec from JSON. Of the alpha API, it reads only the picker.
func ParseSpec(text string) (Spec, error) {
	const defaultAlphaPort = 9002
	var written struct {
		Selector struct {
			MatchLabels map[string]string `json:"matchLabels"`
		} `json:"selector"`
		TargetPorts []struct {
			Number int32 `json:"number"`
		} `json:"targetPorts"`
		AppProtocol string           `json:"appProtocol"`
		Stable      *pickerReference `json:"endpointPickerRef"`
		Alpha       *pickerReference `json:"extensionRef"`
	}
	if err := json.Unmarshal([]byte(text), &written); err != nil {
		return Spec{}, err
	}
	spec := Spec{Selector: written.Selector.MatchLabels, AppProtocol: written.AppProtocol}
	for _, port := range written.TargetPorts {
		spec.TargetPorts = append(spec.TargetPorts, port.Number)
	}
	switch {
	case written.Stable != nil:
		spec.Picker = written.Stable.picker(written.Stable.Port.Number)
		spec.PickerField = "spec.endpointPickerRef"
	case written.Alpha != nil:
		spec.Picker = written.Alpha.picker(cmp.Or(written.Alpha.AlphaPort, defaultAlphaPort))
		spec.PickerField = "spec.extensionRef"
	}
	return spec, nil
}

// SelectorOf returns the pod labels that a pool of either API selects. It returns nil for an invalid spec.
func SelectorOf(text string) map[string]string {
	var alpha struct {
		Selector map[string]string `json:"selector"`
	}
	if json.Unmarshal([]byte(text), &alpha) == nil {
		return alpha.Selector
	}
	spec, _ := ParseSpec(text) // zero if invalid
	return spec.Selector
}

// AlphaPortOf returns the target port of a pool of the alpha API, or 0.
func AlphaPortOf(text string) int {
	var alpha struct{ TargetPortNumber int }
	_ = json.Unmarshal([]byte(text), &alpha) // an invalid spec has no port
	return alpha.TargetPortNumber
}

// IsValid reports whether the spec has the fields that the CRD of the stable API requires.
func (s *Spec) IsValid() bool {
	const maxPort = 65535
	isInvalid := func(port int32) bool { return port < 1 || port > maxPort }
	hasPorts := len(s.TargetPorts) > 0 && !slices.ContainsFunc(s.TargetPorts, isInvalid)
	return len(s.Selector) > 0 && hasPorts && s.Picker.IsComplete()
}
