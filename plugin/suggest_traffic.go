package plugin

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/proxylogs"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/plugin/internal/header"
)

func (f *suggestFlags) readTraffic(g *global) (*traffic.Seen, error) {
	if f.saveTraffic != "" {
		var err error
		f.savedFile, err = userfile.Watch(f.saveTraffic)
		if err != nil {
			return nil, usageError("--save-traffic: %w", err)
		}
	}
	var savedErr error // a failure of the server is reported first
	if savedtraffic.Exists(f.saveTraffic) {
		f.traffic.saved, savedErr = savedtraffic.Open(f.saveTraffic)
	}
	f.traffic.allowIncomplete = f.Force
	f.traffic.withActivity = true
	f.traffic.withGrowth = f.saveTraffic != "" || f.update != "" && !f.AddOnly
	seen, err := f.traffic.readFlags(g)
	f.StaleDays = f.traffic.staleDays
	f.observed = seen.Workloads() // before the environment's saved traffic is added, which would always fit it
	f.recent = seen.RecentWorkloads()
	if err == nil && savedtraffic.Exists(f.saveTraffic) && len(seen.Partial()) == 0 {
		err = f.readSaved(g, seen, savedErr)
	}
	if err == nil {
		seen, err = g.withSavedTraffic(seen)
		f.traffic.expire(seen)
	}
	if err != nil || seen != nil || f.input.Demo == "" || f.DeclaredOnly {
		return seen, err
	}
	f.Demo = true
	return g.withDemoTraffic(nil, f.input.Demo)
}

// noteExpiry says how to refresh the saved traffic, if there is no current data.
func (f *suggestFlags) noteExpiry(g *global) {
	if command := g.sources.RefreshCommand(); command != "" && f.Traffic.Expired() {
		g.notef("To refresh the expired traffic data, run:\n  %s", g.withConnection(command))
	}
}

// connectLogs implements --proxy-logs.
func (f *suggestFlags) connectLogs(g *global) error {
	if !f.proxyLogs {
		return nil
	}
	config, err := g.restConfig()
	if err != nil {
		return err
	}
	config.UserAgent = pluginName + "/" + version()
	config.QPS = f.input.qps
	config.Burst = f.input.burst
	f.Logs, err = proxylogs.NewReader(config)
	if err != nil {
		return g.noCluster(err)
	}
	return nil
}

// readSaved adds the earlier days of the --save-traffic file, so that the Sidecars agree with the extended file.
// err is the result of opening it.
func (f *suggestFlags) readSaved(g *global, seen *traffic.Seen, err error) error {
	if err := f.savedFile.Check(); err != nil {
		return unreadError(fmt.Errorf("--save-traffic: %w", err))
	}
	if f.traffic.saved != nil && !slices.Contains(f.traffic.files, f.saveTraffic) {
		err = seen.ReadNamed(f.saveTraffic, bytes.NewReader(f.traffic.saved.Bytes()))
		g.header.Traffic = append(g.header.Traffic, header.Traffic{Name: f.saveTraffic})
	}
	if err != nil {
		return usageError("--save-traffic: %w", err)
	}
	return nil
}

// checkSavable fails if --save-traffic would store incomplete days, which later runs could not tell from complete ones.
func (f *suggestFlags) checkSavable() error {
	if f.saveTraffic == "" {
		return nil
	}
	if partial := f.Traffic.Partial(); len(partial) > 0 {
		return unreadError(fmt.Errorf("--save-traffic: incomplete traffic data is not saved (%s)", partial[0].Text))
	}
	return nil
}

// writeTraffic must follow every check that can refuse the run, because saved records are never removed.
func (f *suggestFlags) writeTraffic(g *global) error {
	if f.saveTraffic == "" {
		return nil
	}
	var redact func(*savedtraffic.File) error
	if f.environment != nil {
		redact = f.environment.Redact
	}
	omitted, err := f.traffic.export.Save(f.savedFile, f.traffic.files, redact)
	if err != nil {
		return unreadError(fmt.Errorf("--save-traffic: %w", err))
	}
	g.notef("Saved the traffic data to %s.", f.saveTraffic)
	if len(omitted) > 0 {
		g.notef("note: %s does not include %s. Continue to specify both with --traffic.", f.saveTraffic, strings.Join(omitted, ", "))
	}
	return nil
}

func (f *suggestFlags) printExportQuery(g *global) error {
	selector, err := f.traffic.server.parseSelector()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(g.streams.Out, prometheus.ExportQuery(selector))
	return err
}
