package revision

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
)

// fileSystem has the operations that make up Open.
type fileSystem interface {
	fs.ReadDirFS
	fs.ReadFileFS
	fs.StatFS
}

// open reads a whole file or directory.
func open(files fileSystem, name string) (fs.File, error) {
	info, err := files.Stat(name)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		entries, err := files.ReadDir(name)
		if err != nil {
			return nil, err
		}
		return &directory{info: info, rest: entries}, nil
	}
	data, err := files.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return &file{Reader: bytes.NewReader(data), info: info}, nil
}

type file struct {
	*bytes.Reader
	info fs.FileInfo
}

func (f *file) Stat() (fs.FileInfo, error) { return f.info, nil }
func (f *file) Close() error               { return nil }

type directory struct {
	info fs.FileInfo
	rest []fs.DirEntry
}

func (d *directory) Stat() (fs.FileInfo, error) { return d.info, nil }
func (d *directory) Close() error               { return nil }
func (d *directory) Read([]byte) (int, error)   { return 0, errors.New("is a directory") }

func (d *directory) ReadDir(n int) ([]fs.DirEntry, error) {
	entries := d.rest
	if n > 0 {
		if len(entries) == 0 {
			return nil, io.EOF
		}
		entries = entries[:min(n, len(entries))]
	}
	d.rest = d.rest[len(entries):]
	return entries, nil
}
