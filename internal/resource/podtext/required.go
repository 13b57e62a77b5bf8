package podtext

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const hostPattern = `(?P<host>[a-z][-a-z0-9]*(?:\.[a-z0-9][-a-z0-9]*)*)`

var (
	// addressPatterns match a URL, and the arguments of common tools that wait for a server.
	addressPatterns = []*regexp.Regexp{
		regexp.MustCompile(`\b(?P<scheme>[a-z][a-z0-9+]*)://(?:[^\s;]*@)?` + hostPattern + `(?::(?P<port>\d+))?(?:[/?\s"';)]|$)`),
		regexp.MustCompile(`\b(?:nc|ncat|netcat)(?: +-[a-z]*w *\d+| +-[a-z]+)* +` + hostPattern + ` +(?P<port>\d+)\b`),
		regexp.MustCompile(`\bwait-for[-a-z.]* +` + hostPattern + `:(?P<port>\d+)(?:[/\s"';)]|$)`),
		regexp.MustCompile(`\b(?:pg_isready|psql|redis-cli|mysqladmin ping) +-h *` + hostPattern + ` +-[pP] *(?P<port>\d+)\b`),
		regexp.MustCompile(`/dev/tcp/` + hostPattern + `/(?P<port>\d+)\b`),
	}
	// bareURL matches curl or wget up to a URL without a scheme, after the options whose arguments are known.
	bareURL = regexp.MustCompile(`((?:^|[;|(!]|\b(?:until|while|if|do|then|sh +-\w*c) )\s*(?:curl|wget)` +
		`(?: +-[a-zA-Z]*[oO] *(?:-|/\S+)| +-[mTt] *\d+| +--(?:max-time|retry|connect-timeout) \d+|` +
		` +--(?:fail|silent|spider|quiet)| +-[fIkLqsSv]+)* +["']?)(` + hostPattern + `(?::\d+)?(?:[/\s"';)]|$))`)
	commandEnd = regexp.MustCompile(`[;\n]|&&`)
	// textCommand matches a command that only prints or stores an address, and ignoredFailure one that cannot fail.
	textCommand    = regexp.MustCompile(`^\s*(?:\S*sh +-\w*c +)?(?:(?:do|then|else) +)?(?:#|(?:echo|printf|sed|export) [^|(\x60]*$)`)
	ignoredFailure = regexp.MustCompile(`\|\| *(?:true|:|exit 0|echo [^|]*)\s*$`)
)

// maxRequired limits the addresses that are kept of one container.
const maxRequired = 16

// Required returns the addresses that a container's command must reach in order to succeed. It ignores the variables
// that the command does not use, because init containers often inherit the application's environment.
// Variables are expanded only once, because stored snapshots must keep matching their manifests.
func Required(c *corev1.Container) []Address {
	values := map[string]string{}
	for _, e := range slices.Backward(c.Env) {
		values[e.Name] = e.Value
	}
	return requiredIn(commandOf(c, values))
}

func requiredIn(script string) (calls []Address) {
	required := slices.DeleteFunc(commandEnd.Split(withoutUserInfo(script), -1), func(command string) bool {
		return textCommand.MatchString(command) || ignoredFailure.MatchString(command)
	})
	command := bareURL.ReplaceAllString(withoutQueryCredentials(strings.Join(required, ";")), "${1}http://$2")
	for _, pattern := range addressPatterns {
		for _, match := range pattern.FindAllStringSubmatch(command, maxRequired) {
			call := Address{Place: Args, Scheme: "tcp", Host: strings.Clone(match[pattern.SubexpIndex("host")])}
			if i := pattern.SubexpIndex("scheme"); i >= 0 && urlPorts[match[i]] != "" {
				call.Scheme = strings.Clone(match[i])
			}
			port, err := strconv.ParseUint(cmp.Or(match[pattern.SubexpIndex("port")], urlPorts[call.Scheme]), 10, 16)
			call.Port = int(port)
			if err == nil && port > 0 && call.Host != "localhost" && !slices.Contains(calls, call) {
				calls = append(calls, call)
			}
		}
	}
	return calls[:min(len(calls), maxRequired)]
}
