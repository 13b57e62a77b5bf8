package snapshot

import (
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

var (
	// namedAddress matches a URL, or a host with an optional port and path.
	namedAddress = regexp.MustCompile(`^(?P<scheme>[a-z][a-z0-9+:]*:///?)?(?:.*@)?` + hostPattern + `\.?(?P<port>:\d+)?(?:[/?].*)?$`)
	// addressSetting matches the names of variables and options whose value is a host, even if it is a single word.
	addressSetting = regexp.MustCompile(`(?:host|hostname|addr|address|server|endpoint|broker|url)s?$`)
	// otherSetting matches the names of those that list hosts without connecting to them.
	otherSetting = regexp.MustCompile(`no_proxy|allow|origin|cors|audience|issuer|advertise|redirect|callback|public`)
)

// namedHosts returns the hosts that the env, command and args of a pod's applications appear to connect to, sorted.
func namedHosts(spec *corev1.PodSpec) (hosts []string) {
	add := func(setting, value string) {
		for word := range strings.FieldsFuncSeq(strings.ToLower(value), func(r rune) bool { return strings.ContainsRune(" \t\n,;\"'()[]", r) }) {
			if name, rest, found := strings.Cut(word, "="); (found || word[0] == '-') && !strings.Contains(name, "/") {
				setting, word = name, rest
			}
			match := namedAddress.FindStringSubmatch(word)
			if match == nil {
				continue
			}
			scheme, host, port := match[1], match[2], match[3]
			if (scheme+port != "" || strings.Contains(host, ".") || addressSetting.MatchString(setting)) && !otherSetting.MatchString(setting) {
				hosts = append(hosts, strings.Clone(host))
			}
		}
	}
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		if strings.HasPrefix(c.Name, "istio-") {
			continue
		}
		add("", strings.Join(slices.Concat(c.Command, c.Args), " "))
		for _, e := range c.Env {
			add(strings.ToLower(e.Name), e.Value)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
