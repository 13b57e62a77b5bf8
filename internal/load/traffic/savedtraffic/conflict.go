package savedtraffic

import (
	"bytes"
	"fmt"
	"regexp"
)

var conflictMarker = regexp.MustCompile(`(?m)^(<{7}|={7}|>{7})( |\r?$)`)

// FindConflict returns an error with the remedy if a saved file has an unresolved Git conflict. Call it for a text that cannot be parsed.
func FindConflict(text []byte) error {
	at := conflictMarker.FindIndex(text)
	if at == nil || !bytes.Contains(text, []byte(`"metric"`)) {
		return nil
	}
	line := 1 + bytes.Count(text[:at[0]], []byte("\n"))
	return fmt.Errorf(`line %d has a Git conflict marker. Take either side of the file with "git checkout --ours FILE" or --theirs. `+
		`Then refresh it with "kubectl mesh-audit suggest --prometheus auto --save-traffic FILE"`, line)
}
