package userfile

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// WriteBytes is Write for content that is already in memory.
func WriteBytes(name string, data []byte, mode fs.FileMode) error {
	return Write(name, mode, bytesWriter(data))
}

func bytesWriter(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

// Write replaces a file atomically. If anything fails, the previous content remains. An existing file
// keeps its permissions, and a symbolic link keeps pointing to it. A new file gets mode, less the umask.
// A pipe or device, such as /dev/stdout, is written directly.
func Write(name string, mode fs.FileMode, write func(io.Writer) error) error {
	return writeIf(func() error { return nil }, name, mode, write)
}

// writeIf is Write with a last check before the file is replaced.
func writeIf(check func() error, name string, mode fs.FileMode, write func(io.Writer) error) error {
	err := replaceFile(check, name, mode, write)
	if err == nil {
		return nil
	}
	var pathErr *fs.PathError
	if errors.As(err, &pathErr) {
		err = pathErr.Err // the name of the temporary file would only confuse
	}
	return fmt.Errorf("cannot write %s: %w", name, err)
}

func replaceFile(check func() error, name string, mode fs.FileMode, write func(io.Writer) error) error {
	existing, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case existing.IsDir():
		return errNotAFile
	case !existing.Mode().IsRegular():
		stream, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(write(stream), stream.Close())
	default:
		mode = existing.Mode().Perm()
	}
	target := followLinks(name)
	dir, _ := filepath.Split(target)
	temporary, err := os.OpenFile(dir+".mesh-audit-"+rand.Text()+".tmp", os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name()) //nolint:errcheck // no longer exists after the rename
	if existing != nil {
		// Undoes the umask. Some file systems have no permissions, and the mode is never wider than before.
		_ = temporary.Chmod(mode)
	}
	out := bufio.NewWriter(temporary)
	if err := errors.Join(write(out), out.Flush(), temporary.Sync(), temporary.Close()); err != nil {
		return err
	}
	if err := check(); err != nil {
		return err
	}
	return os.Rename(temporary.Name(), target)
}

// followLinks resolves symbolic links. Unlike filepath.EvalSymlinks, it accepts a target that does not exist yet.
func followLinks(name string) string {
	const maxLinks = 40
	for range maxLinks {
		target, err := os.Readlink(name)
		if err != nil {
			break
		}
		if dir, _ := filepath.Split(name); !filepath.IsAbs(target) {
			target = dir + target
		}
		name = target
	}
	return name
}
