package savedtraffic

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// Exists reports whether a file has content that saving must keep.
func Exists(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
}

// Open reads a file that can be extended without losing any of its content.
func Open(name string) (*File, error) {
	text, err := userfile.Read(name, userfile.Data)
	if err != nil {
		return nil, err
	}
	f, err := parseSaved(text)
	if err != nil {
		err = cmp.Or(FindConflict(text), fmt.Errorf("%w. Specify another file", err))
		return nil, fmt.Errorf("%s cannot be extended: %w", name, err)
	}
	return f, nil
}

// OpenDated returns the metrics in a file if they have dates, or else nil. It converts the result of a range query to days.
func OpenDated(name string) *File {
	if !Exists(name) { // a pipe cannot be read again
		return nil
	}
	text, _ := userfile.Read(name, userfile.Data) // reading the traffic has reported any error
	f, err := Parse(text)
	if err != nil {
		return nil
	}
	for i := range f.Data.Result {
		s := &f.Data.Result[i]
		if len(s.Values) > 0 {
			s.Days = timeline.Days(time.Unix(int64(s.Values[0][0]), 0), time.Unix(int64(s.Values[len(s.Values)-1][0]), 0))
			s.Values = nil
		}
	}
	err = f.normalize()
	if err != nil || f.End().IsZero() {
		return nil
	}
	return f
}

// End returns the end of the newest series, or the zero time if none has dates.
func (f *File) End() (end time.Time) {
	for i := range f.Data.Result {
		if last := f.Data.Result[i].Days.End(); last.After(end) {
			end = last
		}
	}
	return end
}

func parseSaved(text []byte) (*File, error) {
	f, err := Parse(text)
	if err != nil {
		return nil, err
	}
	return f, f.normalize()
}

// normalize encodes the labels again, so that a reformatted file has the same series. It rejects a series without days.
func (f *File) normalize() error {
	for _, list := range [][]Series{f.Data.Result, f.Proxies} {
		for i := range list {
			s := &list[i]
			labels, err := s.Labels()
			if err != nil {
				return err
			}
			countsDays := labels[DaysLabel] == DaysValue || !s.Days.IsZero()
			if !countsDays || len(s.Values) > 0 {
				return errors.New("it was not written by --save-traffic")
			}
			s.Metric, _ = json.Marshal(labels) // strings always have an encoding
		}
	}
	return nil
}

// Extend adds the series and days of another file.
func (f *File) Extend(other *File) {
	f.Data.Result = merge(slices.Concat(f.Data.Result, other.Data.Result))
	f.Proxies = merge(slices.Concat(f.Proxies, other.Proxies))
	f.SomeClients = f.SomeClients || other.SomeClients
}

// merge keeps a series of format 1 apart from its successor, because their days might overlap.
func merge(all []Series) (merged []Series) {
	type key struct {
		labels  string
		undated bool
	}
	positions := map[key]int{}
	for _, s := range all {
		k := key{string(s.Metric), s.Days.IsZero()}
		switch i, found := positions[k]; {
		case !found:
			positions[k] = len(merged)
			merged = append(merged, s)
		case !k.undated:
			merged[i].Days = merged[i].Days.Union(s.Days)
		case s.DayCount() > merged[i].DayCount():
			merged[i] = s
		}
	}
	return merged
}

// Save adds the series, and the saved traffic among the inputs, to a file. It returns the names of the other inputs.
// If redact is not nil, it can edit or reject the combined data.
func (f *File) Save(target *userfile.Watched, inputs []string, redact func(*File) error) (omitted []string, err error) {
	if err := target.Check(); err != nil {
		return nil, err
	}
	name := target.Name()
	if Exists(name) {
		inputs = append([]string{name}, inputs...)
	}
	for _, input := range inputs {
		if !Exists(input) { // a pipe cannot be read again
			omitted = append(omitted, input)
			continue
		}
		earlier, err := Open(input)
		switch {
		case err == nil:
			f.Extend(earlier)
		case input == name:
			return nil, err
		default:
			omitted = append(omitted, input)
		}
	}
	if redact != nil {
		err = redact(f)
		if err != nil {
			return nil, err
		}
	}
	err = os.MkdirAll(filepath.Dir(name), 0o777)
	if err != nil {
		return nil, err
	}
	return omitted, target.Write(f.Bytes(), 0o644)
}
