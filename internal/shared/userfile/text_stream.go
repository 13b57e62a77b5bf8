package userfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
)

// TextStream converts a stream to UTF-8 without holding it in memory, and decompresses it if it is in gzip format.
// Unlike Decode, it leaves line endings and byte order marks to the caller.
func TextStream(r io.Reader) (io.Reader, error) {
	const gzipMagic = "\x1f\x8b"
	text, start, err := peek(r)
	if err == nil && bytes.HasPrefix(start, []byte(gzipMagic)) {
		r, err = gzip.NewReader(text)
		if err == nil {
			text, start, err = peek(r)
		}
	}
	if err != nil {
		return nil, err
	}
	for _, wide := range wideEncodings {
		if shapeOf(start) == wide.shape || bytes.HasPrefix(start, []byte(wide.mark)) {
			return wide.encoding.NewDecoder().Reader(text), nil
		}
	}
	return text, nil
}

// peek returns a reader for all of a stream, and the bytes that identify its format.
func peek(r io.Reader) (all io.Reader, start []byte, err error) {
	buffered := bufio.NewReader(r)
	start, err = buffered.Peek(4)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return buffered, start, err
}
