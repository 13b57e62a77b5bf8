package calls

import (
	"slices"
	"strconv"
	"strings"
)

// HostsUnder returns hosts with a domain suffix that a condition on the authority or the SNI treats
// differently from the received host. For the prefix admin.* and the suffix .example.com, it returns
// admin.example.com.
func (r *Rules) HostsUnder(suffix string) (hosts []string) {
	_, port := splitPort(r.authority)
	for set := range r.sets {
		for _, t := range set.hostTerms {
			usual, ending := t.holds(r.value(t.attribute)), port
			if t.of == ofServerName {
				ending = ""
			}
			for _, value := range t.values() {
				text := strings.ToLower(strings.TrimSuffix(textOf(value), "."+Anything))
				if text == "" || strings.HasSuffix(text, "-") || strings.Contains(text, ":") {
					continue
				}
				if text == Anything { // a rule can name the received host itself
					text += Anything
				}
				if host := overlap(text, suffix); t.holds(host+ending) != usual {
					hosts = append(hosts, host)
				}
			}
		}
	}
	return hosts
}

// overlap joins two parts of a host name. If the first already ends with the start of the second, that is not repeated.
func overlap(start, end string) string {
	for n := min(len(start), len(end)); n > 0; n-- {
		if strings.HasSuffix(start, end[:n]) {
			return start + end[n:]
		}
	}
	return start + end
}

// NamesPort reports whether the received authority has no port, and a condition explicitly matches
// it with one, as example.com:* does.
func (r *Rules) NamesPort(port int) (named bool) {
	if _, has := splitPort(r.authority); has != "" || r.chain.manager == nil {
		return false
	}
	authority := r.authority + ":" + strconv.Itoa(port)
	check := func(t *term) {
		named = named || t.isHost() && t.hasPort() && t.holds(authority) != t.holds(Unknown)
	}
	for set := range r.sets {
		switch {
		case !set.namesPorts:
		case set.index == nil:
			for _, t := range set.hostTerms {
				check(t)
			}
		default:
			for _, i := range set.index.candidatesForHost(authority) {
				set.rules[i].each(check)
			}
		}
	}
	return named
}

// TestsHost reports whether a route or policy has a condition on the authority or the SNI.
func (r *Rules) TestsHost() bool {
	for set := range r.sets {
		if len(set.hostTerms) > 0 {
			return true
		}
	}
	return false
}

// hasPort reports whether an example for a host condition has a port.
func (t *term) hasPort() bool {
	return slices.ContainsFunc(t.values(), func(value any) bool { return strings.Contains(textOf(value), ":") })
}
