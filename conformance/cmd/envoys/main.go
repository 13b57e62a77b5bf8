//go:build linux

// Command envoys sends requests through real Envoys or ztunnels and records what happens. It needs root.
//
// Each argument is a directory with mesh.yaml and observed.json, whose requests it sends again. With -n, it first generates
// such directories. TestEnvoyRecordings in internal/analyze/explain compares them with the simulation.
// If a mesh enables access logs, they are saved in access.log.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"

	"istio.io/istio/pkg/log"
	iptables "istio.io/istio/tools/istio-iptables/pkg/cmd"

	"github.com/mesh-audit/mesh-audit/conformance/internal/live"
	"github.com/mesh-audit/mesh-audit/conformance/internal/mesh"
	"github.com/mesh-audit/mesh-audit/conformance/internal/scenario"
	"github.com/mesh-audit/mesh-audit/conformance/internal/sent"
)

var (
	envoy     = flag.String("envoy", os.Getenv("ENVOY"), "Envoy `binary`")
	ztunnel   = flag.String("ztunnel", "", "ztunnel `binary`; runs ambient meshes instead, which have observed.txt")
	cniRules  = flag.String("cni-rules", "", "istio-cni's rules, for -ztunnel (cni/pkg/iptables/testdata/default.golden)")
	plugin    = flag.String("plugin", "../bin/kubectl-mesh_audit", "mesh-audit `binary`, which synthesizes the Pods")
	judge     = flag.String("judge", "bin/judge", "`binary` that runs istiod's generator")
	bootstrap = flag.String("bootstrap", "", "Istio's bootstrap template (tools/packaging/common/envoy_bootstrap.json)")
	seed      = flag.Uint64("seed", 1, "seed of the first random mesh")
	meshes    = flag.Uint64("n", 0, "number of random meshes")
	requests  = flag.Int("requests", 250, "number of requests for each random mesh")
	output    = flag.String("o", "bin/envoy-seeds", "`directory` for the random meshes")
	jobs      = flag.Int("jobs", 1, "number of meshes that run concurrently")
	memory    = flag.Bool("memory", false, "measure the memory of each mesh's proxy instead of sending requests")
	isolated  = flag.String("isolated", "", "for internal use: the temporary `directory` of a process that runs one mesh")
)

// Other users must be able to read the recordings that root writes.
const directoryMode, fileMode = 0o755, 0o644

func main() {
	var err error
	if len(os.Args) > 1 && os.Args[1] == "iptables" {
		command := iptables.GetCommand(log.DefaultOptions())
		command.SetArgs(os.Args[2:])
		err = command.Execute()
	} else if flag.Parse(); *isolated != "" && *memory {
		err = measure(context.Background(), flag.Arg(0))
	} else if *isolated != "" && *ztunnel != "" {
		err = recordAmbient(context.Background(), flag.Arg(0))
	} else if *isolated != "" {
		err = record(context.Background(), flag.Arg(0))
	} else {
		err = recordAll(context.Background())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "envoys:", err)
		os.Exit(1)
	}
}

func recordAll(ctx context.Context) error {
	if (*envoy == "" || *bootstrap == "") && (*ztunnel == "" || *cniRules == "") {
		return errors.New("specify -envoy and -bootstrap, or -ztunnel and -cni-rules")
	}
	dirs := flag.Args()
	for i := range *meshes {
		dir := filepath.Join(*output, fmt.Sprint("random-", *seed+i))
		if err := errors.Join(os.MkdirAll(dir, directoryMode), writeScenario(dir, *seed+i)); err != nil {
			return err
		}
		dirs = append(dirs, dir)
	}
	return runAll(ctx, dirs)
}

func writeScenario(dir string, seed uint64) error {
	file := filepath.Join(dir, "mesh.yaml")
	if *ztunnel != "" {
		manifests, lines := scenario.NewAmbient(seed, *requests)
		return errors.Join(os.WriteFile(file, []byte(manifests), fileMode), writeConnections(dir, lines))
	}
	manifests, list := scenario.New(seed, *requests)
	return errors.Join(os.WriteFile(file, []byte(manifests), fileMode), writeRequests(dir, list))
}

// runAll runs each mesh in its own namespaces, and prints the results in order.
func runAll(ctx context.Context, dirs []string) error {
	for batch := range slices.Chunk(dirs, max(*jobs, 1)) {
		results, errs := make([][]byte, len(batch)), make([]error, len(batch))
		var group sync.WaitGroup
		for i, dir := range batch {
			group.Go(func() { results[i], errs[i] = runIsolated(ctx, dir) })
		}
		group.Wait()
		_, err := os.Stdout.Write(bytes.Join(results, nil))
		if err = errors.Join(append(errs, err)...); err != nil {
			return err
		}
	}
	return nil
}

func runIsolated(ctx context.Context, dir string) ([]byte, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	// TMPDIR can be unreadable for Envoy's user, or too long for the name of a socket.
	temporary, err := os.MkdirTemp("/tmp", "envoys")
	if err != nil {
		return nil, err
	}
	result, err := outputOf(live.Isolate(exec.CommandContext(ctx, self, "-envoy", *envoy, "-plugin", *plugin, "-judge", *judge,
		"-ztunnel", *ztunnel, "-cni-rules", *cniRules, "-bootstrap", *bootstrap, fmt.Sprint("-memory=", *memory), "-isolated", temporary, dir)))
	if err = errors.Join(err, os.RemoveAll(temporary)); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return result, nil
}

// record runs one mesh. The process has no network, so istiod's generator cannot fetch anything either.
func record(ctx context.Context, dir string) error {
	var list []live.Request
	text, err := os.ReadFile(filepath.Join(dir, "observed.json"))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &list); err != nil {
		return err
	}
	objects, proxies, err := generate(ctx, filepath.Join(dir, "mesh.yaml"))
	if err != nil {
		return err
	}
	m, err := live.Start(ctx, live.Options{Envoy: *envoy, IPTables: []string{"/proc/self/exe", "iptables"}, Dir: *isolated}, objects, proxies)
	if err != nil {
		return err
	}
	if err := m.Send(ctx, list); err != nil {
		return err
	}
	fmt.Printf("%s: %d requests, %d rejected updates\n", dir, len(list), len(m.Rejections()))
	logs, err := m.ContainerLogs()
	if len(logs) > 0 {
		err = os.WriteFile(filepath.Join(dir, "access.log"), logs, fileMode)
	}
	return errors.Join(err, writeRequests(dir, list))
}

// generate returns the objects of a mesh, with Pods, and the configuration that istiod sends to its proxies.
func generate(ctx context.Context, manifests string) ([]mesh.Object, []*sent.Proxy, error) {
	complete, saved := filepath.Join(*isolated, "complete.yaml"), filepath.Join(*isolated, "sent-"+filepath.Base(manifests))
	text, err := outputOf(exec.CommandContext(ctx, *plugin, "complete", "-f", manifests))
	if err = errors.Join(err, os.WriteFile(complete, text, 0o600), os.Mkdir(saved, 0o700)); err != nil {
		return nil, nil, err
	}
	if _, err := outputOf(exec.CommandContext(ctx, *judge, "-f", complete, "-sent", saved, "-bootstrap", *bootstrap)); err != nil {
		return nil, nil, err
	}
	objects, err := mesh.Read([]string{complete})
	if err != nil {
		return nil, nil, err
	}
	proxies, err := sent.Read(saved)
	return objects, proxies, err
}

func outputOf(cmd *exec.Cmd) ([]byte, error) {
	var messages bytes.Buffer
	cmd.Stderr = &messages
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", cmd.Path, err, &messages)
	}
	return text, nil
}

// writeRequests writes a JSON list with one request in each line.
func writeRequests(dir string, list []live.Request) error {
	lines := make([][]byte, len(list))
	for i := range list {
		var err error
		if lines[i], err = json.Marshal(&list[i]); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, "observed.json"), fmt.Appendf(nil, "[\n%s\n]\n", bytes.Join(lines, []byte(",\n"))), fileMode)
}
