package userfile

import (
	"bytes"
	"fmt"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const byteOrderMark = "\xef\xbb\xbf"

// wideEncodings are detected by their byte order mark, or by the zero bytes of leading ASCII
// characters (YAML 1.2, section 5.2). UTF-32LE comes before UTF-16LE, whose mark is a prefix of its own.
var wideEncodings = []struct {
	name, mark string
	shape      string // of the first four bytes: 0 is a zero byte, a is an ASCII character
	encoding   encoding.Encoding
}{
	{"UTF-32", "\xff\xfe\x00\x00", "a000", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"UTF-32", "\x00\x00\xfe\xff", "000a", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"UTF-16", "\xff\xfe", "a0a0", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
	{"UTF-16", "\xfe\xff", "0a0a", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
}

// Decode converts text to UTF-8 with LF line endings and without byte order marks. Line numbers are
// preserved. Invalid UTF-8 is left for the caller's parser to report. data is never modified.
func Decode(data []byte) ([]byte, error) {
	shape := shapeOf(data)
	for _, wide := range wideEncodings {
		if shape != wide.shape && !bytes.HasPrefix(data, []byte(wide.mark)) {
			continue
		}
		if len(data)%len(wide.mark) != 0 {
			return nil, fmt.Errorf("the %s text is truncated or mixed with another encoding; save the file as UTF-8", wide.name)
		}
		var err error
		if data, err = wide.encoding.NewDecoder().Bytes(data); err != nil {
			return nil, fmt.Errorf("invalid %s text: %w", wide.name, err)
		}
		break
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
	for _, wide := range wideEncodings {
		if shapeOf(original) == wide.shape || bytes.HasPrefix(original, []byte(wide.mark)) {
			target = wide.encoding
			break
		}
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

func shapeOf(data []byte) string {
	shape := []byte("????")
	for i, c := range data[:min(len(data), len(shape))] {
		switch {
		case c == 0:
			shape[i] = '0'
		case c >= '\t' && c < 0x7f:
			shape[i] = 'a'
		}
	}
	return string(shape)
}

// toNewline replaces each occurrence with LF. It makes no copy when nothing matches.
func toNewline(data []byte, from string) []byte {
	if !bytes.Contains(data, []byte(from)) {
		return data
	}
	return bytes.ReplaceAll(data, []byte(from), []byte("\n"))
}
