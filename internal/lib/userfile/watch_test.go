package userfile_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

func TestWatchedFileKeepsOtherEdits(t *testing.T) {
	const absent = "(absent)"
	for _, c := range []struct{ before, during, want string }{
		{"old", "old", "new"}, {absent, absent, "new"}, {"", "", "new"},
		{"old", "odd", "odd"}, {"old", absent, absent}, {absent, "other", "other"}, {absent, "", ""},
	} {
		name := filepath.Join(t.TempDir(), "file")
		set := func(text string) {
			err := os.RemoveAll(name)
			if text != absent {
				err = os.WriteFile(name, []byte(text), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		set(c.before)
		watched, err := userfile.Watch(name)
		if err != nil {
			t.Fatal(err)
		}
		set(c.during)
		for _, err := range []error{watched.Check(), watched.Write([]byte("new"), 0o600)} {
			if errors.Is(err, userfile.ErrChanged) != (c.want != "new") {
				t.Errorf("%+v: got %v", c, err)
			}
		}
		got, err := os.ReadFile(name)
		if err != nil {
			got = []byte(absent)
		}
		if string(got) != c.want {
			t.Errorf("%+v: the file has %q", c, got)
		}
	}
}
