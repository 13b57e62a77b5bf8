package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
)

// prometheusFlags select a Prometheus server. They have no settings keys, because a pull request can edit the settings file.
type prometheusFlags struct {
	cmd                          *cobra.Command
	target, selector, configFile string
	context                      string // set if the server was reached through a cluster
	isConnected                  bool   // set if the server responded
	failsFast                    bool   // see prometheus.Options
}

func (f *prometheusFlags) add(cmd *cobra.Command, data string) {
	f.addServer(cmd, "Read "+data+" from Prometheus: auto, NAMESPACE/SERVICE[:PORT] or a URL")
	cmd.Flags().StringVar(&f.selector, "prometheus-selector", "", "Labels that select this cluster in a shared store, such as cluster=east")
}

// addServer adds the flags that determine how the server is reached.
func (f *prometheusFlags) addServer(cmd *cobra.Command, usage string) {
	f.cmd = cmd
	flags := cmd.Flags()
	flags.StringVar(&f.target, "prometheus", "", usage)
	flags.StringVar(&f.configFile, "prometheus-config", "", "File with credentials, headers and TLS settings, in promtool's format")
	fixedCompletion(cmd, "prometheus", "auto")
	_ = cmd.MarkFlagFilename("prometheus-config", "yaml", "yml")
}

func (f *prometheusFlags) parseSelector() (prometheus.Selector, error) {
	selector, err := prometheus.ParseSelector(f.selector)
	if err != nil {
		return nil, usageError("--prometheus-selector: %w", err)
	}
	return selector, nil
}

func (f *prometheusFlags) toOptions(g *global) (o prometheus.Options, err error) {
	o.Notef = g.notef
	o.FailFast = f.failsFast
	o.Cluster = func() (*rest.Config, error) {
		config, err := g.restConfig()
		if err == nil {
			f.context = g.contextName(config)
		}
		return config, err
	}
	o.Target, err = prometheus.ParseTarget(f.target)
	if err != nil {
		return o, usageError("--prometheus: %w", err)
	}
	if f.configFile != "" {
		o.HTTP, err = prometheus.ReadHTTPConfig(f.configFile)
		if err != nil {
			return o, usageError("--prometheus-config: %w", err)
		}
	}
	requestTimeout, err := clientcmd.ParseTimeout(*g.config.Timeout)
	if err != nil {
		return o, usageError("--request-timeout: %w", err)
	}
	timeout, _ := f.cmd.Flags().GetDuration("timeout") // one of the input flags
	o.Timeout = cmp.Or(requestTimeout, timeout)
	o.Selector, err = f.parseSelector()
	return o, err
}

// use connects to the server and calls read. It does nothing without --prometheus.
func (f *prometheusFlags) use(g *global, wanted prometheus.Metrics, read func(context.Context, *prometheus.Client) error) error {
	if f.cmd == nil || !f.cmd.Flags().Changed("prometheus") {
		if f.selector+f.configFile != "" {
			return usageError("--prometheus-selector and --prometheus-config require --prometheus")
		}
		return nil
	}
	options, err := f.toOptions(g)
	if err != nil {
		return err
	}
	defer func(advice string) { g.withoutCluster = advice }(g.withoutCluster)
	g.withoutCluster = "To reach Prometheus without a cluster, specify its URL"
	ctx := f.cmd.Context()
	client, err := prometheus.Connect(ctx, options, wanted)
	if err == nil {
		defer client.Close()
		f.isConnected = true
		err = read(ctx, client)
	}
	var choice *prometheus.ChoiceError
	switch {
	case ctx.Err() != nil:
		return unreadError(errors.New("interrupted while reading from Prometheus"))
	case errors.As(err, &choice):
		return usageError("--prometheus: %w", err)
	case err != nil:
		return unreadError(fmt.Errorf("--prometheus: %w", err))
	}
	return nil
}

// proxyMemory returns nil without --prometheus.
func (f *prometheusFlags) proxyMemory(g *global) (memory *prometheus.ProxyMemory, err error) {
	err = f.use(g, prometheus.ProxyMemoryMetrics, func(ctx context.Context, client *prometheus.Client) (err error) {
		memory, err = client.ProxyMemory(ctx)
		return err
	})
	return memory, err
}

func (f *prometheusFlags) istiodPods(g *global) (scrapes []capacity.Scrape, err error) {
	err = f.use(g, prometheus.IstiodMetrics, func(ctx context.Context, client *prometheus.Client) error {
		pods, err := client.Istiods(ctx)
		if err != nil {
			return err
		}
		for _, p := range pods {
			scrapes = append(scrapes, capacity.Scrape{
				Namespace: p.Namespace, Pod: p.Name, Connections: p.Connections, Resident: p.Bytes, Highest: p.HighestBytes,
				Replaced: p.Replaced,
			})
		}
		g.notef("note: read istiod's metrics from %s", client.Name)
		return nil
	})
	return scrapes, err
}
