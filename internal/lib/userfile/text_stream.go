package userfile

import (
	"bufio"
	"compress/gzip"
	"errors"
	"io"

	"golang.org/x/text/transform"
)

// TextStream converts a stream to UTF-8 without holding it in memory, and decompresses it if it is in gzip format.
// Unlike Decode, it leaves line endings and later byte order marks to the caller.
func TextStream(r io.Reader) (io.Reader, error) {
	const gzipMagic = "\x1f\x8b"
	buffered := bufio.NewReader(r)
	start, err := buffered.Peek(len(gzipMagic))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if string(start) != gzipMagic {
		return transform.NewReader(buffered, toUTF8()), nil
	}
	decompressed, err := gzip.NewReader(buffered)
	if err != nil {
		return nil, err
	}
	return transform.NewReader(decompressed, toUTF8()), nil
}
