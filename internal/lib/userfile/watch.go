package userfile

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// ErrChanged is wrapped by the error for a file that was edited, created or deleted after Watch.
var ErrChanged = errors.New("it changed while the command was running, so it was left as it is. Run the command again")

// Watched is a file that a command reads, and replaces later.
type Watched struct {
	name     string
	original content
}

// content identifies the bytes of a regular file. It is zero for anything else, and for a file that does not exist.
type content [sha256.Size]byte

// Watch records the current content of a file, which need not exist. Call it before reading the file.
func Watch(name string) (*Watched, error) {
	original, err := contentOf(name)
	return &Watched{name, original}, err
}

// WatchNew is Watch for a file that must not exist yet.
func WatchNew(name string) *Watched { return &Watched{name: name} }

// Name returns the file's path.
func (w *Watched) Name() string { return w.name }

// Check fails with ErrChanged if Write would.
func (w *Watched) Check() error {
	if err := w.verify(); err != nil {
		return fmt.Errorf("cannot write %s: %w", w.name, err)
	}
	return nil
}

// Write is like WriteBytes, but keeps a file that has changed. It compares the content just before it replaces the file.
func (w *Watched) Write(data []byte, mode fs.FileMode) error {
	return writeIf(w.verify, w.name, mode, bytesWriter(data))
}

func (w *Watched) verify() error {
	current, err := contentOf(w.name)
	if err == nil && current != w.original {
		return ErrChanged
	}
	return err
}

func contentOf(name string) (content, error) {
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return content{}, nil
	case err != nil, !info.Mode().IsRegular():
		return content{}, err
	case info.Size() > int64(Data):
		return content{}, named(name, tooLarge(Data))
	}
	file, err := os.Open(name)
	if err != nil {
		return content{}, err
	}
	defer file.Close() //nolint:errcheck // opened read-only
	hash := sha256.New()
	_, err = io.Copy(hash, file)
	return content(hash.Sum(nil)), err
}
