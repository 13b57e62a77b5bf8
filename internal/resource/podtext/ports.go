package podtext

import (
	"iter"
	"strings"
)

// scopedSetting is an option or key in one statement of a text.
type scopedSetting struct {
	statement int
	name      string
}

// endsStatement reports whether the settings after a field can belong to another program or object.
// A semicolon ends a shell command, but only separates the keys of a connection string.
func endsStatement(field, setting string) bool {
	switch field {
	case "&&", "||", "|", "&", "--":
		return true
	}
	return strings.ContainsAny(field, "{}") || strings.HasPrefix(setting, "-") && strings.HasSuffix(field, ";")
}

// pairedPorts returns the port of each host setting that has one in its statement: --db-port for --db-host, or port= for host=.
// The port is 0 if the statement has several.
func pairedPorts(values iter.Seq[value]) map[scopedSetting]int {
	ports := map[scopedSetting]int{}
	for v := range values {
		prefix, isPort := strings.CutSuffix(v.setting, "port")
		if !isPort || !v.adjacent {
			continue
		}
		host := scopedSetting{v.statement, prefix + "host"}
		port := parsePort(v.word)
		known, isRepeated := ports[host]
		if isRepeated && known != port {
			port = 0
		}
		ports[host] = port
	}
	return ports
}
