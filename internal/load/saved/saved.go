// Package saved reads and writes snapshot files. A saved mesh gives the same results as its source.
//
// A file consists of a magic string, a format number and one gzip stream. The stream has the snapshot's
// tables in a fixed order, each as a count followed by its rows. Repeated strings, label sets, proxy
// containers and port lists are written once and then referenced by index. Any change to the rows needs
// a new format number. The reader accepts all earlier formats.
//
// snapshot.Builder decides which data may leave the cluster, except that mentions.go filters the addresses of applications.
package saved

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/migrate"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// CurrentFormat returns the format that Write produces. Read also accepts all earlier formats.
func CurrentFormat() byte { return 23 }

// magic begins every file; the byte 0x8f keeps it from being taken for text.
const magic = "\x8fMESHSNAP"

// A file may unpack to so many bytes, and to so many times its own size more: a
// mesh comes to some seven times (internal/dev/bigmesh), a made-up file to a thousand.
const (
	freely   = 1 << 20
	maxRatio = 32
)

var errRatio = fmt.Errorf("the file expands to more than %d times its compressed size, which is too much for a snapshot", maxRatio)

// Mesh is what a file holds.
type Mesh struct {
	Snapshot    *snapshot.Snapshot
	Diagnostics []result.Diagnostic // of the input that the snapshot was made of
	// Unanalyzed has the resources in the local cluster's manifests that can affect traffic, but that the analysis omits.
	Unanalyzed []Unanalyzed
	// LacksUnanalyzed is true if that list can be incomplete, as in format 19 or less.
	LacksUnanalyzed bool
	// Manifests is nil for a cluster or its export, and in format 20 or less.
	Manifests *Manifests
}

// Is reports whether data, of which the first bytes suffice, is such a file.
func Is(data []byte) bool { return bytes.HasPrefix(data, []byte(magic)) }

// Write writes m. The same mesh gives the same bytes.
func Write(w io.Writer, m *Mesh) error {
	snap, err := allowed(m.Snapshot)
	if err != nil {
		return err
	}
	m = new(*m)
	m.Snapshot = withMatchedMentions(snap)
	file, err := encode(m, gzip.DefaultCompression)
	if errors.Is(err, errRatio) {
		// A very repetitive mesh looks like a decompression bomb. Huffman coding compresses at most 8:1.
		file, err = encode(m, gzip.HuffmanOnly)
	}
	if err != nil {
		return fmt.Errorf("cannot encode the snapshot: %w", err)
	}
	_, err = w.Write(file)
	return err
}

// encode returns the content of the file, after checking that Read accepts it.
func encode(m *Mesh, level int) ([]byte, error) {
	file := bytes.NewBuffer(append([]byte(magic), CurrentFormat()))
	zip, err := gzip.NewWriterLevel(file, level)
	if err != nil {
		return nil, err
	}
	out := bufio.NewWriterSize(zip, 1<<16)
	c := &coder{w: newWriter(out), format: CurrentFormat()}
	c.file(m)
	if err := errors.Join(c.err, out.Flush(), zip.Close()); err != nil {
		return nil, err
	}
	if userfile.Limit(file.Len()) > userfile.Data {
		return nil, fmt.Errorf("%w of %s", userfile.ErrTooLarge, userfile.Data)
	}
	_, err = Read(bytes.NewReader(file.Bytes()))
	return file.Bytes(), err
}

// Read reads what Write wrote. It fails for what is no snapshot, of a newer
// format, cut short or damaged.
func Read(r io.Reader) (*Mesh, error) {
	packed := &counter{r: r}
	in := bufio.NewReader(packed)
	head := make([]byte, len(magic)+1)
	if _, err := io.ReadFull(in, head); err != nil || !Is(head) {
		return nil, errors.New("not a snapshot file")
	}
	if f := head[len(magic)]; f == 0 || f > CurrentFormat() {
		return nil, fmt.Errorf("the snapshot uses file format %d, but this version of mesh-audit reads only formats up to %d. Upgrade "+
			"mesh-audit, or take a new snapshot", f, CurrentFormat())
	}
	zip, err := gzip.NewReader(in)
	if err != nil {
		return nil, damaged(err)
	}
	zip.Multistream(false)
	unpacked := &counter{r: zip, most: func() int64 { return freely + maxRatio*packed.n }}
	c := &coder{r: newReader(bufio.NewReaderSize(unpacked, 1<<16)), format: head[len(magic)]}
	m := &Mesh{Snapshot: &snapshot.Snapshot{}}
	c.file(m)
	if c.err != nil {
		return nil, damaged(c.err)
	}
	switch n, err := io.Copy(io.Discard, c.r.in); { // to the checksum at the end
	case err != nil:
		return nil, damaged(err)
	case n > 0:
		return nil, damaged(errors.New("unexpected data after the last resource in the snapshot"))
	}
	if _, err := in.ReadByte(); !errors.Is(err, io.EOF) {
		return nil, damaged(errors.New("unexpected data at the end of the file"))
	}
	migrate.Snapshot(m.Snapshot, c.format)
	m.mask()
	return m, nil
}

// counter counts the bytes that are read, and fails where there are too many.
type counter struct {
	r    io.Reader
	n    int64
	most func() int64 // nil: any number
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += int64(n)
	if c.most != nil && c.n > c.most() {
		return 0, errRatio
	}
	return n, err
}

func damaged(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return errors.New("the snapshot is truncated: copy it again, or take a new one")
	}
	return fmt.Errorf("the snapshot is damaged (%w): copy it again, or take a new one", err)
}
