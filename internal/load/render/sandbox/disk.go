package sandbox

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

const (
	maxUnusedAge = 14 * 24 * time.Hour
	entrySuffix  = ".json.gz"
)

// buildIdentity distinguishes builds of the program, including development builds with the same version.
// The first bytes of an executable contain Go's build ID, a hash of all of its sources. It is nil if the file cannot be read.
var buildIdentity = sync.OnceValue(func() []byte {
	self, err := os.Executable()
	if err != nil {
		return nil
	}
	file, err := os.Open(self)
	if err != nil {
		return nil
	}
	defer file.Close() //nolint:errcheck // only read
	hash := sha256.New()
	if _, err := io.CopyN(hash, file, 64<<10); err != nil {
		return nil
	}
	info, _ := debug.ReadBuildInfo()
	return hash.Sum(fmt.Append(nil, info))
})

// diskEntry is the file for one response. The cache only saves time, so every error counts as a miss.
// The empty entry is never read or written.
type diskEntry string

func entryFor(dir string, request [sha256.Size]byte) diskEntry {
	if dir == "" || buildIdentity() == nil {
		return ""
	}
	return diskEntry(filepath.Join(dir, fmt.Sprintf("%x%s", sha256.Sum256(append(request[:], buildIdentity()...)), entrySuffix)))
}

// read returns nil for a missing or damaged entry. The gzip format has a checksum.
func (e diskEntry) read() []byte {
	data, err := os.ReadFile(string(e))
	if err != nil {
		return nil
	}
	unzipped, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil
	}
	if data, err = userfile.ReadRawStream(unzipped, maxOutput); err != nil {
		return nil
	}
	_ = os.Chtimes(string(e), time.Time{}, time.Now()) // marks the entry as used
	return data
}

func (e diskEntry) write(data []byte) {
	if e == "" || os.MkdirAll(filepath.Dir(string(e)), 0o700) != nil {
		return
	}
	_ = userfile.Write(string(e), 0o600, func(file io.Writer) error {
		zipped, _ := gzip.NewWriterLevel(file, gzip.BestSpeed) // the level is valid
		_, err := zipped.Write(data)
		return errors.Join(err, zipped.Close())
	})
}

// removeUnused keeps the directory from growing without limit.
func removeUnused(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > maxUnusedAge && filepath.Ext(entry.Name()) == ".gz" {
			_ = os.Remove(filepath.Join(dir, entry.Name()))
		}
	}
}
