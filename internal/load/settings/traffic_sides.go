package settings

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// readTraffic reads the files of the traffic setting for a comparison.
func (c *comparison) readTraffic(ctx context.Context, e *Environment) error {
	seen := &traffic.Seen{}
	baseNames := c.Base.trafficNames(c.Check, e.Sides.Rendering.BaseIsCheckout)
	for i, name := range c.Head.trafficNames(c.Check, e.Sides.Rendering.HeadIsCheckout) {
		file := TrafficFile{Name: name}
		err := c.readTrafficFile(ctx, seen, &file, baseNames[i])
		if err != nil {
			return file.invalid(err)
		}
		e.Sources.Traffic = append(e.Sources.Traffic, file)
	}
	if e.Sources.HasTraffic() {
		fillPlaceholders(seen, e.Sides.Rendering.Variables)
		dropEndedCalls(seen, e.Sources.Traffic)
		e.Sides.Traffic = seen
	}
	return nil
}

// fillPlaceholders applies --var to the hosts that were saved without a Secret's value, so that they equal the rendered hosts.
func fillPlaceholders(seen *traffic.Seen, assignments []string) {
	if len(assignments) == 0 {
		return
	}
	values := ValuesByPlaceholder(assignments)
	seen.ReplaceHosts(func(host string) string { return naming.FillPlaceholders(host, values) })
}

// ValuesByPlaceholder returns the values of KEY=VALUE assignments as they appear in hosts.
func ValuesByPlaceholder(assignments []string) map[string]string {
	values := map[string]string{}
	for _, assignment := range assignments {
		name, value, _ := strings.Cut(assignment, "=")
		values[source.Placeholder(name)] = strings.ToLower(value)
	}
	return values
}

// trafficNames returns one side's copies of the files that the check's settings list.
func (v *Version) trafficNames(check File, isCheckout bool) []string {
	if isCheckout || v.tree != nil {
		check = check.movedTo(cmp.Or(v.Name, check.Name))
	}
	return check.Values(TrafficKey)
}

// readTrafficFile reads both versions of a file together, so that removing records hides nothing.
func (c *comparison) readTrafficFile(ctx context.Context, seen *traffic.Seen, file *TrafficFile, baseName string) error {
	before, after, err := c.versionsOf(ctx, baseName, file.Name)
	if err != nil {
		return err
	}
	if len(after) > 0 {
		err = seen.ReadNamed(file.Name, bytes.NewReader(after))
		if err != nil {
			return err
		}
	}
	lifetime := trafficLifetime
	if !bytes.Equal(withoutCarriageReturns(before), withoutCarriageReturns(after)) {
		earlier := &traffic.Seen{}
		baseErr := earlier.ReadNamed(file.Name, bytes.NewReader(before))
		if baseErr != nil { // the change that adds or repairs the file must be able to pass
			before = nil
		}
		isRefreshed := before == nil || seen.EndOf(file.Name).After(earlier.EndOf(file.Name))
		if isRefreshed {
			lifetime = ReviewLifetime
		}
		warning := describeTrafficEdit(before, after, isRefreshed)
		if before != nil && len(after) > 0 && !seen.Includes(earlier) {
			warning += " It removes records. They count in this comparison, " +
				"but later checks can pass a change that breaks those requests."
		}
		c.warn(file.Name, warning)
		if before != nil {
			err = seen.ReadNamed(file.Name, bytes.NewReader(before))
		}
	}
	file.Missing = len(before)+len(after) == 0
	file.expire(seen, time.Now().Add(-lifetime))
	return err
}

func withoutCarriageReturns(text []byte) []byte { return bytes.ReplaceAll(text, []byte("\r"), nil) }

func describeTrafficEdit(before, after []byte, isRefreshed bool) string {
	const trust = " The check relies on it, so confirm that it comes from this environment."
	switch {
	case len(after) == 0:
		return "This change removes the traffic data. Its records still count in this comparison."
	case len(before) == 0:
		return "This change adds traffic data." + trust
	case isRefreshed:
		return "This change refreshes the traffic data." + trust
	}
	return "This change edits the traffic data." + trust
}

// versionsOf returns the content of a file on each side, or nil. A file that Git ignores is no part of the change.
func (c *comparison) versionsOf(ctx context.Context, baseName, headName string) (before, after []byte, err error) {
	before, err = c.readIfExists(c.Base.tree, baseName)
	if err != nil {
		return nil, nil, err
	}
	isIgnored := before == nil && c.repo != nil && savedtraffic.Exists(headName) && c.repo.Ignores(ctx, headName)
	if isIgnored {
		after, err = c.readIfExists(nil, headName)
		return after, after, err
	}
	after, err = c.readIfExists(c.Head.tree, headName)
	return before, after, err
}

// readIfExists reads from a revision, or from the disk if tree is nil.
func (c *comparison) readIfExists(tree fs.FS, name string) ([]byte, error) {
	if tree != nil {
		if inRepository := c.places.At(result.Source{File: name}).File; inRepository != "" {
			name = inRepository
		} else {
			tree = nil
		}
	}
	data, err := userfile.ReadRaw(tree, name, userfile.Data)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// removesRecords reports whether the base's version of a --traffic file has a record that the version on disk lacks.
func (c *comparison) removesRecords(name string) bool {
	text, err := c.readIfExists(c.Base.tree, name)
	if err != nil || len(text) == 0 {
		return err != nil
	}
	before := &traffic.Seen{}
	baseErr := before.Read(bytes.NewReader(text))
	after, headErr := traffic.ReadFiles([]string{name})
	return baseErr != nil || headErr != nil || !after.Includes(before)
}
