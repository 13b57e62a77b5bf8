// Package userfile reads and writes the files that users name. Every input passes through it, so
// encodings, line endings and size limits are handled in the same way for all commands.
package userfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// Limit is the maximum size of an input, in bytes.
type Limit int64

// The size limits. docs/inputs.md#limits lists them for users.
const (
	Settings Limit = 64 << 10 // .mesh-audit.yaml, which is read on every run
	Config   Limit = 64 << 20 // mesh configuration, values, tests, calibration
	Data     Limit = 2 << 30  // manifests, snapshots, reports, traffic data, metrics

	// streamLimit is lower than Data because input of unknown length is briefly in memory twice.
	streamLimit Limit = 1 << 30
)

// String formats the limit with a binary unit.
func (l Limit) String() string {
	for i, unit := range []string{"GiB", "MiB", "KiB"} {
		if size := Limit(1) << (30 - 10*i); l%size == 0 {
			return fmt.Sprintf("%d %s", l/size, unit)
		}
	}
	return fmt.Sprintf("%d bytes", int64(l))
}

// ErrTooLarge is wrapped by the error for an input that exceeds its limit.
var ErrTooLarge = errors.New("larger than the limit")

var errNotAFile = errors.New("not a file")

// Read returns a text file or named pipe as UTF-8 with LF line endings. Errors name the file.
func Read(name string, limit Limit) ([]byte, error) { return ReadFS(nil, name, limit) }

// ReadFS is Read for a file in a tree. A nil tree is the local disk.
func ReadFS(tree fs.FS, name string, limit Limit) ([]byte, error) {
	data, err := ReadRaw(tree, name, limit)
	if err != nil {
		return nil, err
	}
	data, err = Decode(data)
	return data, named(name, err)
}

// ReadStream is Read for standard input or another stream.
func ReadStream(r io.Reader, limit Limit) ([]byte, error) {
	data, err := ReadRawStream(r, limit)
	if err != nil {
		return nil, err
	}
	return Decode(data)
}

// ReadRaw is ReadFS without decoding, for files that might be binary.
func ReadRaw(tree fs.FS, name string, limit Limit) ([]byte, error) {
	var info fs.FileInfo
	var err error
	if tree == nil {
		info, err = os.Stat(name)
	} else {
		info, err = fs.Stat(tree, name)
	}
	var pathErr *fs.PathError
	switch {
	case errors.As(err, &pathErr):
		return nil, &fs.PathError{Op: "open", Path: name, Err: pathErr.Err}
	case err != nil:
		return nil, named(name, err)
	case info.IsDir(), tree != nil && !info.Mode().IsRegular(), info.Mode()&fs.ModeDevice != 0 && name != os.DevNull:
		return nil, named(name, errNotAFile)
	case info.Size() > int64(limit):
		return nil, named(name, tooLarge(limit))
	case tree != nil:
		return fs.ReadFile(tree, name)
	case !info.Mode().IsRegular():
		return pipeReader(name, limit)()
	}
	return readDisk(name, info.Size(), limit)
}

func readDisk(name string, expected int64, limit Limit) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // opened read-only
	data, err := readChunks(file, expected, limit)
	return data, named(name, err)
}

// ReadRawStream is ReadStream without decoding.
func ReadRawStream(r io.Reader, limit Limit) ([]byte, error) {
	return readChunks(r, 0, min(limit, streamLimit))
}

// readChunks does not grow one buffer, so an endless stream uses no more memory than the limit.
func readChunks(r io.Reader, expected int64, limit Limit) ([]byte, error) {
	const minChunk, maxChunk = 512, 16 << 20
	var chunks [][]byte
	chunk, total := make([]byte, 0, expected+minChunk), int64(0)
	for {
		n, err := r.Read(chunk[len(chunk):cap(chunk)])
		chunk, total = chunk[:len(chunk)+n], total+int64(n)
		switch {
		case total > int64(limit):
			return nil, tooLarge(limit)
		case errors.Is(err, io.EOF) && len(chunks) == 0:
			return chunk, nil
		case errors.Is(err, io.EOF):
			return bytes.Join(append(chunks, chunk), nil), nil
		case err != nil:
			return nil, err
		case len(chunk) == cap(chunk):
			chunks, chunk = append(chunks, chunk), make([]byte, 0, min(total, maxChunk))
		}
	}
}

func tooLarge(limit Limit) error { return fmt.Errorf("%w of %s", ErrTooLarge, limit) }

func named(name string, err error) error {
	var pathErr *fs.PathError
	if err == nil || errors.As(err, &pathErr) {
		return err
	}
	return &fs.PathError{Op: "read", Path: name, Err: err}
}
