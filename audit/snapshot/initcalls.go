package snapshot

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// InitCall is a connection that the command of an init container appears to open. Only the address is kept,
// because the rest of a command can contain credentials.
type InitCall struct {
	Field     string // of the container, in the pod's spec
	Scheme    string // http, https or tcp
	Host      string
	Port      int
	ProxyUser bool // the container runs as the proxy's user or group
}

const hostPattern = `(?P<host>[a-z][-a-z0-9]*(?:\.[a-z0-9][-a-z0-9]*)*)`

var (
	// addressPatterns match a URL, and the arguments of common tools that wait for a server.
	addressPatterns = []*regexp.Regexp{
		regexp.MustCompile(`\b(?P<scheme>[a-z][a-z0-9+]*)://(?:\S*@)?` + hostPattern + `(?::(?P<port>\d+))?(?:[/?\s"';)]|$)`),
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

	variableUse = regexp.MustCompile(`\$[({]?([A-Za-z_]\w*)[)}]?`)
	urlPorts    = map[string]string{"http": "80", "https": "443"}
)

// maxInitCalls limits the addresses that are kept of one container.
const maxInitCalls = 16

func initCalls(spec *corev1.PodSpec) (calls []InitCall) {
	for i := range spec.InitContainers {
		c := &spec.InitContainers[i]
		if nativeSidecar(c) || strings.HasPrefix(c.Name, "istio-") {
			continue
		}
		field := fmt.Sprintf("initContainers[%d]", i)
		for _, call := range addressesIn(commandOf(c)) {
			call.Field, call.ProxyUser = field, proxyUser(spec, c, field) != ""
			calls = append(calls, call)
		}
	}
	return calls
}

// commandOf returns a container's command line with the values of its variables. Other variables are ignored,
// because init containers often inherit the application's environment.
func commandOf(c *corev1.Container) string {
	return variableUse.ReplaceAllStringFunc(strings.Join(slices.Concat(c.Command, c.Args), " "), func(use string) string {
		name := variableUse.FindStringSubmatch(use)[1]
		if i := slices.IndexFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == name }); i >= 0 && c.Env[i].Value != "" {
			return c.Env[i].Value
		}
		return use
	})
}

func addressesIn(script string) (calls []InitCall) {
	required := slices.DeleteFunc(commandEnd.Split(script, -1), func(command string) bool {
		return textCommand.MatchString(command) || ignoredFailure.MatchString(command)
	})
	command := bareURL.ReplaceAllString(strings.Join(required, ";"), "${1}http://$2")
	for _, pattern := range addressPatterns {
		for _, match := range pattern.FindAllStringSubmatch(command, maxInitCalls) {
			call := InitCall{Scheme: "tcp", Host: strings.Clone(match[pattern.SubexpIndex("host")])}
			if i := pattern.SubexpIndex("scheme"); i >= 0 && urlPorts[match[i]] != "" {
				call.Scheme = strings.Clone(match[i])
			}
			port, err := strconv.ParseUint(cmp.Or(match[pattern.SubexpIndex("port")], urlPorts[call.Scheme]), 10, 16)
			if call.Port = int(port); err == nil && port > 0 && call.Host != "localhost" && !slices.Contains(calls, call) {
				calls = append(calls, call)
			}
		}
	}
	return calls[:min(len(calls), maxInitCalls)]
}
