package envoycheck

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	// timeLimit applies to one run of Envoy, which takes less than a second for an ordinary proxy.
	timeLimit = time.Minute
	// maxRejections limits the search in one proxy's resources, because a mesh-wide mistake can break thousands of listeners.
	maxRejections = 8
	// maxOutput is the number of bytes of Envoy's output that are kept.
	maxOutput = 4 << 20
	// maxMessage is the length in bytes at which Envoy's error is cut.
	maxMessage = 400
)

// Binary validates resources with "envoy --mode validate". It validates each distinct resource once, and is safe for concurrent use.
// Envoy runs the Lua code in a resource, so the configuration must be trusted.
type Binary struct {
	ctx     context.Context //nolint:containedctx // lives for one command
	path    string
	version int // minor
	limit   time.Duration

	mutex    sync.Mutex
	static   staticCopy
	digests  map[proto.Message]digest
	verdicts map[digest]verdict
	notes    []string
	err      error

	istioBuild   *bool // nil until it is needed
	otherVersion int   // of a proxy, if it is not the binary's
}

type digest = [sha256.Size]byte

type verdict struct {
	rejection string   // Envoy's error; empty: it accepts the resource, or cannot check it
	requires  []string // clusters
}

var versionLine = regexp.MustCompile(`version: \w*/1\.(\d+)\.`)

// Open checks that a program is Envoy and can validate a configuration. The context limits all later runs.
func Open(ctx context.Context, program string) (*Binary, error) {
	path, err := exec.LookPath(program)
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		return nil, err
	}
	b := &Binary{ctx: ctx, path: path, limit: timeLimit, digests: map[proto.Message]digest{}, verdicts: map[digest]verdict{}}
	if b.static.base, err = newBootstrap(); err != nil {
		return nil, err
	}
	output, err := b.execute(nil, "--version")
	version := versionLine.FindStringSubmatch(output)
	if err != nil || version == nil {
		return nil, fmt.Errorf("%s does not report an Envoy version: %w", program, cmp.Or(err, errors.New("unexpected output")))
	}
	b.version, _ = strconv.Atoi(version[1])
	if rejection, err := b.run(nil); err != nil {
		return nil, err
	} else if rejection != "" {
		return nil, fmt.Errorf("%s rejects an empty configuration: %s", program, rejection)
	}
	return b, nil
}

// Err returns the first failure to run Envoy. The results of Rejections are incomplete if there is one.
func (b *Binary) Err() error {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.err
}

// VersionWarning describes a difference between the versions of the binary and the proxies, or returns "".
func (b *Binary) VersionWarning() string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.otherVersion == 0 {
		return ""
	}
	return fmt.Sprintf("the binary is Envoy 1.%d, but some proxies run Envoy 1.%d (Istio 1.%d), which may accept different configuration",
		b.version, b.otherVersion, b.otherVersion-8)
}

// Notes describes what was not checked.
func (b *Binary) Notes() []string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return slices.Sorted(slices.Values(b.notes))
}

func (b *Binary) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(b.notes, text) {
		b.notes = append(b.notes, text)
	}
}

// Rejections returns Envoy's error, or "", for each listener, route configuration, cluster and discovered filter of a proxy.
// version is the minor version of the proxy's Envoy, or 0.
func (b *Binary) Rejections(resources []proto.Message, version int, hasCluster func(string) bool) []string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if version != 0 && version != b.version {
		b.otherVersion = max(b.otherVersion, version)
	}
	var pending []proto.Message
	for _, m := range resources {
		if _, known := b.digests[m]; !known {
			encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
			b.digests[m], b.err = sha256.Sum256(append(encoded, m.ProtoReflect().Descriptor().Name()...)), cmp.Or(b.err, err)
		}
		if _, known := b.verdicts[b.digests[m]]; !known {
			pending = append(pending, m)
		}
	}
	if b.validate(pending, maxRejections) == maxRejections {
		b.note("after %d rejections, the remaining resources of a proxy are not checked", maxRejections)
	}
	out := make([]string, len(resources))
	for i, m := range resources {
		v := b.verdicts[b.digests[m]]
		out[i] = v.rejection
		if j := slices.IndexFunc(v.requires, func(name string) bool { return !hasCluster(name) }); j >= 0 {
			out[i] = cmp.Or(out[i], "an extension needs cluster "+v.requires[j]+", which the proxy does not receive")
		}
	}
	return out
}

// validate bisects a list for the resources that Envoy rejects. It returns their number, which is at most limit.
func (b *Binary) validate(resources []proto.Message, limit int) (rejected int) {
	if len(resources) == 0 || b.err != nil {
		return 0
	}
	rejection := ""
	for again := limit > 0; again; again = b.err == nil && b.workAround(rejection, resources) {
		rejection, b.err = b.run(resources)
	}
	if rejection != "" && len(resources) > 1 {
		half := len(resources) / 2
		rejected = b.validate(resources[:half], limit)
		if rejected += b.validate(resources[half:], limit-rejected); rejected == 0 && !b.dependsOnSetup(rejection) {
			b.note("Envoy accepts each resource of a proxy, but not all of them together: %s", rejection)
		}
		return rejected
	}
	if rejection != "" && b.dependsOnSetup(rejection) {
		b.note("a resource is not checked: %s", rejection)
		rejection = ""
	}
	for _, m := range resources {
		b.verdicts[b.digests[m]] = verdict{rejection, b.requiredClusters(m)}
	}
	return min(len(rejection), 1)
}

// requiredClusters returns the stubs that a listener or a filter names. Only outbound clusters count: the bootstrap can define others.
func (b *Binary) requiredClusters(m proto.Message) (names []string) {
	_, isListener := m.(*listenerv3.Listener)
	if _, isFilter := m.(filter); !isListener && !isFilter || len(b.static.stubs) == 0 {
		return nil
	}
	encoded, _ := proto.Marshal(m) // it was encoded before, for its digest
	for _, name := range b.static.stubs {
		if strings.HasPrefix(name, "outbound|") && bytes.Contains(encoded, []byte(name)) {
			names = append(names, name)
		}
	}
	return names
}

// Envoy's errors that are caused by the static copy or by the build, not by the resource.
var (
	missingCluster   = regexp.MustCompile(`(?i)unknown (?:\w+ )*cluster:? '([^']+)'`)
	missingExtension = regexp.MustCompile(`Didn't find a registered .*(?:type URL|type):? '([^']*)'|(?i)\bwasm\b|dynamic module`)
	missingFile      = regexp.MustCompile(`(?i)(?:invalid path|existing path in the system|unable to (?:read|open) file|` +
		`failed to load [\w ]+ from):? '?(/[^\s']+)`)
)

func (b *Binary) dependsOnSetup(rejection string) bool {
	return missingFile.MatchString(rejection) || missingExtension.MatchString(rejection) && !b.proxyLacksExtension(rejection)
}

// proxyLacksExtension reports whether an error names an extension that is missing from Istio's own build, and therefore from the proxies.
// Only that build has Istio's statistics filter.
func (b *Binary) proxyLacksExtension(rejection string) bool {
	m := missingExtension.FindStringSubmatch(rejection)
	if m == nil || m[1] == "" || isIstioType(protoreflect.FullName(m[1])) ||
		slices.ContainsFunc(b.static.omitted, func(o omission) bool { return isIstioType(o.extensionType) }) {
		return false
	}
	if b.istioBuild == nil {
		probe := &listenerv3.Listener{}
		err := prototext.Unmarshal([]byte(`name: "probe" address {socket_address {address: "127.0.0.1" port_value: 1}}
			filter_chains {filters {name: "istio.stats" typed_config {type_url: "type.googleapis.com/stats.PluginConfig"}}}`), probe)
		problem, runErr := b.run([]proto.Message{probe})
		b.istioBuild, b.err = new(!missingExtension.MatchString(problem)), cmp.Or(b.err, err, runErr)
	}
	return *b.istioBuild
}

var (
	// scriptDefect matches the errors of a Lua script that do not depend on where it runs.
	scriptDefect = regexp.MustCompile(`module '.*' not found| near |no loop to break`)
	podFunctions = []string{"os.getenv", "io.open", "io.lines", "io.popen", "dofile", "loadfile"}
)

// podAccess returns a Lua function that may have failed only because it did not run in the pod, or "".
func (b *Binary) podAccess(rejection string, resources []proto.Message) string {
	if !strings.Contains(rejection, "script load error") || scriptDefect.MatchString(rejection) {
		return ""
	}
	for _, m := range resources {
		encoded, _ := proto.Marshal(m) // it was encoded before, for its digest
		for _, name := range podFunctions {
			if bytes.Contains(encoded, []byte(name)) && !slices.Contains(b.static.omitted, omission{podInput: name}) {
				return name
			}
		}
	}
	return ""
}

// workAround changes the static copy so that Envoy gets past an error. It returns false if it cannot.
func (b *Binary) workAround(rejection string, resources []proto.Message) bool {
	if m := missingCluster.FindStringSubmatch(rejection); m != nil && !slices.Contains(b.static.stubs, m[1]) {
		b.static.stubs = append(b.static.stubs, m[1])
		return true
	}
	var o omission
	if m := missingFile.FindStringSubmatch(rejection); m != nil {
		o.podInput = m[1]
		b.note("extensions that read %s are not checked, because the file exists only in the pod", o.podInput)
	} else if o.podInput = b.podAccess(rejection, resources); o.podInput != "" {
		b.note("Lua scripts that call %s are not checked, because they read the pod's files or environment", o.podInput)
	} else if m := missingExtension.FindStringSubmatch(rejection); m != nil && !b.proxyLacksExtension(rejection) {
		o.extensionType = protoreflect.FullName(m[1])
		if m[1] == "" && strings.Contains(strings.ToLower(rejection), "wasm") {
			o.extensionType = "envoy.extensions.filters.http.wasm.v3.Wasm"
		}
		if isIstioType(o.extensionType) {
			b.note("Istio's own filters are not checked, because the binary is not Istio's build of Envoy")
		} else if o.extensionType != "" {
			b.note("extensions of type %s are not checked, because the binary cannot load them", o.extensionType)
		}
	}
	if o == (omission{}) || slices.Contains(b.static.omitted, o) {
		return false
	}
	b.static.omitted = append(b.static.omitted, o)
	return true
}

func isIstioType(name protoreflect.FullName) bool {
	return slices.ContainsFunc([]string{"istio.", "stats.PluginConfig", "metadataexchange", "peer_metadata"}, func(part string) bool {
		return strings.Contains(string(name), part)
	})
}

const configFile = "bootstrap.pb"

// run validates some resources. It returns Envoy's error, or "" if Envoy confirms that it accepts them.
func (b *Binary) run(resources []proto.Message) (rejection string, err error) {
	config, err := proto.Marshal(b.static.bootstrap(resources))
	if err != nil {
		return "", err
	}
	output, err := b.execute(config, "--mode", "validate", "--config-path", configFile, "--allow-unknown-static-fields",
		"--log-level", "critical", "--log-format", "%v")
	_, message, rejected := strings.Cut(output, "error initializing configuration '"+configFile+"': ")
	var exit *exec.ExitError
	switch {
	case err == nil && strings.Contains(output, "configuration '"+configFile+"' OK"):
		return "", nil
	case rejected && errors.As(err, &exit) && exit.ExitCode() == 1:
		return summary(message), nil
	}
	return "", fmt.Errorf("%s did not finish the validation: %w", b.path,
		cmp.Or(err, errors.New("it exited without a result")))
}

var violationText = regexp.MustCompile(`(?s)Proto constraint validation failed \(.*\)`)

// summary returns the first line of an error, without the text of the message that Envoy prints for a violated constraint.
func summary(message string) string {
	message, _, _ = strings.Cut(strings.TrimSpace(cmp.Or(violationText.FindString(message), message)), "\n")
	if i := strings.LastIndex(message, "| caused by "); i >= 0 {
		message = strings.TrimSuffix(message[i+len("| caused by "):], ")")
	}
	message, _, _ = strings.Cut(message, "goo.gle/debug") // starts the text of a protobuf message
	message = strings.TrimSuffix(strings.TrimRight(message, ": "), " in")
	message = strings.ReplaceAll(strings.Join(strings.Fields(message), " "), clusterPrefix, "")
	if len(message) > maxMessage {
		message = strings.ToValidUTF8(message[:maxMessage], "") + "..."
	}
	return cmp.Or(message, "Envoy gives no reason")
}

// execute runs the binary in a temporary directory, with an empty environment and a time limit.
func (b *Binary) execute(config []byte, args ...string) (string, error) {
	dir, err := os.MkdirTemp("", "mesh-audit-envoy-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := os.WriteFile(filepath.Join(dir, configFile), config, 0o600); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(b.ctx, b.limit)
	defer cancel()
	var output cappedBuffer
	cmd := exec.CommandContext(ctx, b.path, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = dir, []string{}, &output, &output, time.Second
	if err = cmd.Run(); errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("it was stopped after %s", b.limit)
	}
	return string(output), err
}

// cappedBuffer discards the output after maxOutput bytes.
type cappedBuffer []byte

func (c *cappedBuffer) Write(p []byte) (int, error) {
	*c = append(*c, p[:min(len(p), maxOutput-len(*c))]...)
	return len(p), nil
}
