package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/report"
)

// remoteFlag is a repeatable flag whose values have the form NAME=SOURCE.
type remoteFlag struct {
	remotes *[]input.Remote
	values  []string
}

func (f *remoteFlag) Type() string              { return "stringArray" }
func (f *remoteFlag) String() string            { return strings.Join(f.values, ",") }
func (f *remoteFlag) GetSlice() []string        { return f.values }
func (f *remoteFlag) Set(value string) error    { return f.Append(value) }
func (f *remoteFlag) Append(value string) error { return f.Replace(append(f.values, value)) }

func (f *remoteFlag) Replace(values []string) (err error) {
	f.values = values
	*f.remotes, err = input.ParseRemotes(values)
	return errors.Unwrap(err) // pflag quotes the value itself
}

// contextReader returns a function that reads the cluster of a kubeconfig context. It can be called concurrently.
func (f *inputFlags) contextReader(g *global) func(context.Context, string) (*snapshot.Snapshot, error) {
	return func(ctx context.Context, name string) (*snapshot.Snapshot, error) {
		config, err := g.contextConfig(name)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, f.timeout)
		defer cancel()
		options := f.liveOptions(config)
		if f.apiStats {
			options.Stats = &result.APIStats{}
			g.remoteStats.Store(name, options.Stats)
		}
		return load.Live(ctx, options)
	}
}

// printRemoteStats prints the result of --api-stats for each remote cluster that was read from a context.
func (g *global) printRemoteStats(remotes ...[]input.Remote) {
	for _, remote := range slices.Concat(remotes...) {
		value, _ := g.remoteStats.LoadAndDelete(remote.Context)
		if stats, ok := value.(*result.APIStats); ok {
			g.once("Remote cluster " + remote.Name + ":")
			_ = report.APIStats(g.streams.ErrOut, stats) // a failure to write to standard error cannot be reported
		}
	}
}

// contextConfig returns the connection settings of a context. Flags such as --server and --token belong to the local cluster,
// so their credentials are never sent to another one.
func (g *global) contextConfig(name string) (*rest.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = *g.config.KubeConfig
	raw, err := rules.Load()
	if err != nil {
		return nil, fmt.Errorf("kubeconfig: %w", err)
	}
	if raw.Contexts[name] == nil {
		return nil, fmt.Errorf("there is no context %q in the kubeconfig. Available contexts: %s",
			name, cmp.Or(strings.Join(slices.Sorted(maps.Keys(raw.Contexts)), ", "), "none"))
	}
	return clientcmd.NewNonInteractiveClientConfig(*raw, name, &clientcmd.ConfigOverrides{Timeout: *g.config.Timeout}, rules).ClientConfig()
}

// liveOptions returns the options that apply to every live cluster.
func (f *inputFlags) liveOptions(config *rest.Config) load.LiveOptions {
	return load.LiveOptions{
		Config: config, QPS: f.qps, Burst: f.burst, PageSize: f.chunkSize, OnlyNamespace: f.onlyNamespace, Scaling: f.scaling,
		Revision: f.Istiod.Revision, UserAgent: "kubectl-mesh_audit/" + version(), ConfigMaps: f.usesConfigMaps(),
	}
}
