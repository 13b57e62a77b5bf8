package plugin

import (
	"bytes"
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/demo"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/prometheus"
	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
)

func (f *suggestFlags) readTraffic(g *global) (*traffic.Seen, error) {
	f.traffic.allowIncomplete = f.Force
	seen, err := f.traffic.read(g)
	if err != nil || seen != nil || f.input.Demo == "" || f.DeclaredOnly {
		return seen, err
	}
	text, err := demo.Traffic(f.input.Demo)
	if err != nil {
		return nil, err
	}
	f.Demo = true
	seen = &traffic.Seen{}
	return seen, seen.Read(bytes.NewReader(text))
}

func (f *suggestFlags) writeTraffic(g *global) error {
	if f.saveTraffic == "" {
		return nil
	}
	if partial := f.Traffic.Partial(); len(partial) > 0 {
		return unreadError(fmt.Errorf("--save-traffic: incomplete traffic data is not saved (%s)", partial[0].Text))
	}
	if err := userfile.WriteBytes(f.saveTraffic, f.traffic.export, 0o644); err != nil {
		return unreadError(fmt.Errorf("--save-traffic: %w", err))
	}
	g.notef("Saved the traffic data to %s.", f.saveTraffic)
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
