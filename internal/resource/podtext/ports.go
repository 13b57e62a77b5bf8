package podtext

import (
	"cmp"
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

// shortHostOption names a host only beside a port. Otherwise, it usually means "help" or "human-readable".
const shortHostOption = "-h"

// pairedPorts returns the port of each host setting that has one in its statement: --db-port for --db-host, or port= for host=.
// The port is 0 if the statement has several.
func pairedPorts(values iter.Seq[value]) map[scopedSetting]int {
	ports := map[scopedSetting]int{}
	for v := range values {
		if !v.adjacent {
			continue
		}
		if prefix, isPort := strings.CutSuffix(v.setting, "port"); isPort {
			addPort(ports, scopedSetting{v.statement, prefix + "host"}, parsePort(v.word))
		} else if v.setting == "-p" && parsePort(v.word) >= lowestPort { // it can also be a password, or mkdir's option
			addPort(ports, scopedSetting{v.statement, shortHostOption}, parsePort(v.word))
		}
	}
	return ports
}

// addPort records 0 if a host has several ports.
func addPort[K comparable](ports map[K]int, host K, port int) {
	if known, isRepeated := ports[host]; isRepeated && known != port {
		port = 0
	}
	ports[host] = port
}

func portOfHost(ports map[scopedSetting]int, host value) int {
	if host.setting == shortHostOption {
		return cmp.Or(ports[scopedSetting{host.statement, "--host"}], ports[scopedSetting{host.statement, shortHostOption}])
	}
	return ports[scopedSetting{host.statement, strings.TrimSuffix(host.setting, "name")}]
}
