package userfile

import (
	"bytes"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const byteOrderMark = "\xef\xbb\xbf"

// toUTF8 converts UTF-16 that has a byte order mark, and removes the mark, as kubectl does.
func toUTF8() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// Decode converts text to UTF-8 with LF line endings and without byte order marks. Line numbers are
// preserved. Any other encoding is left for the caller's parser to report. data is never modified.
func Decode(data []byte) ([]byte, error) {
	data, _, err := transform.Bytes(toUTF8(), data)
	if err != nil {
		return nil, err
	}
	data = bytes.TrimLeft(data, byteOrderMark)
	data = toNewline(data, "\r\r\n") // CRLF that was converted a second time
	data = toNewline(data, "\r\n")
	if bytes.IndexByte(data, '\n') < 0 {
		data = toNewline(data, "\r")
	}
	if bytes.Contains(data, []byte(byteOrderMark)) { // concatenated files
		data = toNewline(data, "\n"+byteOrderMark)
	}
	return data, nil
}

// EncodeLike converts decoded text to the encoding, byte order mark and most frequent line ending of the original file.
func EncodeLike(original, text []byte) ([]byte, error) {
	target := encoding.Nop
	switch {
	case bytes.HasPrefix(original, []byte("\xff\xfe")):
		target = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case bytes.HasPrefix(original, []byte("\xfe\xff")):
		target = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	}
	original, err := target.NewDecoder().Bytes(original)
	if err != nil {
		return nil, err
	}
	if 2*bytes.Count(original, []byte("\r\n")) > bytes.Count(original, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))
	}
	if bytes.HasPrefix(original, []byte(byteOrderMark)) {
		text = append([]byte(byteOrderMark), text...)
	}
	return target.NewEncoder().Bytes(text)
}

// toNewline replaces each occurrence with LF. It makes no copy when nothing matches.
func toNewline(data []byte, from string) []byte {
	if !bytes.Contains(data, []byte(from)) {
		return data
	}
	return bytes.ReplaceAll(data, []byte(from), []byte("\n"))
}
