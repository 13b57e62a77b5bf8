package plugin

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/internal/lib/gctuning"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/demo"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/plugin/internal/header"
)

// trafficFlags select the sources of observed traffic.
type trafficFlags struct {
	files           []string
	server          prometheusFlags
	allowIncomplete bool
	withActivity    bool               // see prometheus.TrafficOptions
	withGrowth      bool               // likewise
	saved           *savedtraffic.File // likewise

	export     *savedtraffic.File // the server's data as a traffic file; set by read
	staleDays  int                // see prometheus.Traffic
	ageWarning string             // set if the data of the flags is old
}

func (f *trafficFlags) add(cmd *cobra.Command, usage string) {
	f.addFiles(cmd, usage)
	f.server.add(cmd, "observed traffic")
}

func (f *trafficFlags) addFiles(cmd *cobra.Command, usage string) {
	cmd.Flags().StringArrayVar(&f.files, "traffic", nil, usage)
	_ = cmd.MarkFlagFilename("traffic", "json", "csv", "log")
}

func (f *trafficFlags) specified() bool { return len(f.files) > 0 || f.server.target != "" }

// demoTraffic is the value of --traffic for the traffic data of --demo.
const demoTraffic = "demo"

func (f *trafficFlags) readFiles(g *global) (*traffic.Seen, error) {
	mesh := g.command.Flag("demo").Value.String()
	files := slices.DeleteFunc(slices.Clone(f.files), func(name string) bool { return name == demoTraffic && mesh != "" })
	seen, err := traffic.ReadFiles(files)
	g.header.Traffic = header.Files(seen, time.Now())
	if err != nil || len(files) == len(f.files) {
		return seen, err
	}
	return g.withDemoTraffic(seen, mesh)
}

func (g *global) withDemoTraffic(seen *traffic.Seen, mesh string) (*traffic.Seen, error) {
	g.header.Traffic = append(g.header.Traffic, header.Traffic{Name: demoTraffic})
	text, err := demo.Traffic(mesh)
	if err != nil {
		return nil, err
	}
	if mesh == "shop" {
		text = savedtraffic.ShopDemo
	}
	seen = cmp.Or(seen, &traffic.Seen{})
	return seen, seen.ReadNamed(demoTraffic, bytes.NewReader(text))
}

// read returns the data of the flags and of the traffic setting, or nil if there is none.
func (f *trafficFlags) read(g *global) (*traffic.Seen, error) {
	seen, err := f.readFlags(g)
	if err != nil {
		return nil, err
	}
	seen, err = g.withSavedTraffic(seen)
	f.expire(seen)
	if f.ageWarning != "" {
		g.notef("warning: %s", f.ageWarning)
	}
	return seen, err
}

func (g *global) withSavedTraffic(seen *traffic.Seen) (*traffic.Seen, error) {
	seen, err := g.sources.ReadTraffic(seen, time.Now())
	return seen, inputError(err)
}

// readFlags combines the files and the server's data. It returns nil if there is no source.
func (f *trafficFlags) readFlags(g *global) (*traffic.Seen, error) {
	seen, err := f.readFiles(g)
	if err != nil {
		return nil, usageError("--traffic %w", err)
	}
	err = f.server.use(g, prometheus.TrafficMetrics, func(ctx context.Context, client *prometheus.Client) error {
		defer gctuning.LimitGrowth()()
		bar := g.newProgress()
		options := prometheus.TrafficOptions{AllowIncomplete: f.allowIncomplete, Activity: f.withActivity, Growth: f.withGrowth, Saved: f.saved}
		options.Progress = func(days, pairs int) {
			bar.printf("reading traffic: %d of %d days, %d series", days, prometheus.TrafficDays, pairs)
		}
		data, err := client.Traffic(ctx, options)
		bar.done()
		if err != nil {
			return err
		}
		if data.QueriedDays < prometheus.TrafficDays {
			g.detailf("note: read %d days of traffic from %s. With the saved file, there is data for %d of the last %d days",
				data.QueriedDays, client.Name, data.Days, prometheus.TrafficDays)
		} else {
			g.detailf("note: read traffic from %s, which has data for %d of the last %d days", client.Name, data.Days, prometheus.TrafficDays)
		}
		g.header.Traffic = append(g.header.Traffic,
			header.Traffic{Name: client.Name, Context: f.server.context, Days: data.Days, AgeDays: data.StaleDays})
		f.export = data.File
		f.staleDays = data.StaleDays
		seen = cmp.Or(seen, &traffic.Seen{})
		return seen.ReadNamed(client.Name, bytes.NewReader(data.File.Bytes()))
	})
	if err == nil && seen != nil && !seen.End().IsZero() && !slices.Contains(f.files, demoTraffic) {
		if age := time.Since(seen.End()); f.staleDays > 0 || age > timeline.Week {
			days := max(f.staleDays, int(age/timeline.Day))
			f.ageWarning = "The newest traffic data is " + textui.Count(days, "day", "days") + " old, so it omits newer dependencies."
		}
	}
	return seen, err
}

// expire must follow the reading of all traffic data, because newer files extend older ones.
// A flag names data for this run, as a pull request does that refreshes the file of the traffic setting, so both have the same lifetime.
func (f *trafficFlags) expire(seen *traffic.Seen) {
	if seen == nil || slices.Contains(f.files, demoTraffic) {
		return
	}
	if seen.ExpireBefore(time.Now().Add(-settings.ReviewLifetime)) && seen.Expired() {
		f.ageWarning = "The traffic data ended more than 14 days ago, so it cannot show that a host is unused. " +
			"Export it again, or use --prometheus."
	}
}
