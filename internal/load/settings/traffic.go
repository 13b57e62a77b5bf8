package settings

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// TrafficKey lists the files with the traffic data of an environment.
const TrafficKey = "traffic"

// Saved data vouches for the change that brings it, and not for later ones. The lifetimes start at the end of the data.
const (
	trafficLifetime = 2 * timeline.Day
	// ReviewLifetime applies to the check of a change that adds or refreshes the data, and to the data of flags.
	ReviewLifetime = 14 * timeline.Day
)

// SuggestedTrafficFile returns the path, from the settings file, that messages and new settings use for an environment.
func SuggestedTrafficFile(environment string) string {
	return ".mesh-audit/traffic/" + cmp.Or(environment, "default") + ".json"
}

// TrafficFile is a file of the traffic setting.
type TrafficFile struct {
	Name    string
	Missing bool // nothing has been saved yet
	Expired bool // set when the file is read
}

// TrafficFiles returns the files of the traffic setting.
func (f File) TrafficFiles() (files []TrafficFile) {
	for _, name := range f.Values(TrafficKey) {
		info, err := os.Stat(name)
		files = append(files, TrafficFile{Name: name, Missing: errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0})
	}
	return files
}

// HasTraffic reports whether a file of the traffic setting exists.
func (s *Sources) HasTraffic() bool {
	return slices.ContainsFunc(s.Traffic, func(file TrafficFile) bool { return !file.Missing })
}

// ReadTraffic adds the files of the setting to the data of the flags. Both the argument and the result are nil if there is no data.
func (s *Sources) ReadTraffic(seen *traffic.Seen, now time.Time) (*traffic.Seen, error) {
	// Current metrics extend the saved days, as they do in the file after they are saved.
	isExtended := seen != nil && now.Sub(seen.End()) <= trafficLifetime
	listed := slices.Clone(s.Traffic)
	if seen != nil {
		s.Traffic = slices.DeleteFunc(s.Traffic, func(file TrafficFile) bool { return hasRead(seen, file.Name) })
	}
	for i := range s.Traffic {
		file := &s.Traffic[i]
		if file.Missing {
			continue
		}
		data, err := userfile.ReadRaw(nil, file.Name, userfile.Data)
		if err != nil {
			return nil, file.invalid(err)
		}
		seen = cmp.Or(seen, &traffic.Seen{})
		err = seen.ReadNamed(file.Name, bytes.NewReader(data))
		if err != nil {
			return nil, file.invalid(err)
		}
		if !isExtended || !file.CanBeSaved() {
			file.expire(seen, now.Add(-trafficLifetime))
		}
	}
	if seen != nil {
		dropEndedCalls(seen, listed)
	}
	return seen, nil
}

// dropEndedCalls also applies to a file of the setting that was read for a flag, such as --save-traffic.
func dropEndedCalls(seen *traffic.Seen, listed []TrafficFile) {
	var names []string
	for _, w := range seen.Windows() {
		if slices.ContainsFunc(listed, func(file TrafficFile) bool { return source.RealPath(w.File) == source.RealPath(file.Name) }) {
			names = append(names, w.File)
		}
	}
	seen.DropEndedCalls(names)
}

func hasRead(seen *traffic.Seen, name string) bool {
	return slices.ContainsFunc(seen.Windows(), func(w traffic.FileWindow) bool { return source.RealPath(w.File) == source.RealPath(name) })
}

// CanBeSaved reports whether the file's name suits the format of --save-traffic.
func (f *TrafficFile) CanBeSaved() bool { return strings.EqualFold(filepath.Ext(f.Name), ".json") }

func (f *TrafficFile) invalid(err error) error {
	return Invalidf("the traffic setting: %s: %w", f.Name, err)
}

// expire applies to dated data that ends before a time.
func (f *TrafficFile) expire(seen *traffic.Seen, before time.Time) {
	end := seen.EndOf(f.Name)
	f.Expired = !end.IsZero() && end.Before(before)
	if f.Expired {
		seen.Expire(f.Name)
	}
}

// RefreshCommand returns the command that extends an expired file, or that creates the first one. Otherwise, it returns "".
func (s *Sources) RefreshCommand() string {
	i := slices.IndexFunc(s.Traffic, func(file TrafficFile) bool { return (file.Expired || !s.HasTraffic()) && file.CanBeSaved() })
	if i < 0 {
		return ""
	}
	args := []string{"kubectl", "mesh-audit", "suggest"}
	switch {
	case s.Generated: // the cluster replaces the command of --render
		args = append(args, "--settings", "none")
	case s.Environment != "":
		args = append(args, "--environment", s.Environment)
	}
	return shell.Join(append(args, "--prometheus", "auto", "--save-traffic", s.Traffic[i].Name)...)
}
