package snapshot

import "regexp"

// OmittedValue replaces a value in Meta.DiscoveredAnnotations.
const OmittedValue = "?"

// switchValue matches the annotation values that cannot be credentials.
var switchValue = regexp.MustCompile(`^(?i:true|false|yes|no|on|off|enabled|disabled|0|1|)$`)

// noAnnotations is shared, because many pods and Services have none.
var noAnnotations = map[string]string{}

// discovered returns the value of Meta.DiscoveredAnnotations.
func (in *interner) discovered(annotations map[string]string) map[string]string {
	if len(annotations) == 0 {
		return noAnnotations
	}
	const longestSwitch = len("disabled")
	kept := make(map[string]string, len(annotations))
	for name, value := range annotations {
		kept[name] = OmittedValue
		if len(value) <= longestSwitch && switchValue.MatchString(value) {
			kept[name] = value
		}
	}
	return in.set(kept, func(string) bool { return true }, &in.lastDiscovered)
}
