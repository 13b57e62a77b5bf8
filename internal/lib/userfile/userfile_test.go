package userfile_test

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

func asUTF16(text string, order binary.AppendByteOrder) (out []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return out
}

func TestEncodings(t *testing.T) {
	const want = "a: ü\nb: 😀\n"
	windows := strings.ReplaceAll(want, "\n", "\r\n")
	for name, data := range map[string][]byte{
		"UTF-8":        []byte(want),
		"BOM and CRLF": []byte("\ufeff" + windows),
		"CR":           []byte("a: ü\rb: 😀\r"),
		"concatenated": []byte("\ufeffa: ü\n\ufeffb: 😀\n"),
		"UTF-16LE":     asUTF16("\ufeff"+windows, binary.LittleEndian),
		"UTF-16BE":     asUTF16("\ufeff"+windows, binary.BigEndian),
	} {
		got, err := userfile.ReadFS(fstest.MapFS{"f": {Data: data}}, "f", userfile.Settings)
		if err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestLimits(t *testing.T) {
	if _, err := userfile.ReadStream(rand.Reader, userfile.Settings); !errors.Is(err, userfile.ErrTooLarge) {
		t.Errorf("endless stream: %v", err)
	}
	text := strings.Repeat("0123456789abcdef", 4096)
	if got, err := userfile.ReadStream(iotest.HalfReader(strings.NewReader(text)), userfile.Settings); err != nil || string(got) != text {
		t.Errorf("stream of exactly the limit: %d bytes, %v", len(got), err)
	}
	_, err := userfile.ReadFS(fstest.MapFS{"f": {Data: []byte(text + "x")}}, "f", userfile.Settings)
	if err == nil || err.Error() != "read f: larger than the limit of 64 KiB" {
		t.Errorf("file over the limit: %v", err)
	}
}

func TestWrite(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	if err := errors.Join(os.Symlink("file", link), userfile.WriteBytes(link, []byte("old"), 0o644), os.Chmod(file, 0o660)); err != nil {
		t.Fatal(err)
	}
	check := func(want string) {
		t.Helper()
		got, readErr := userfile.Read(file, userfile.Settings)
		info, statErr := os.Stat(file)
		entries, listErr := os.ReadDir(dir)
		if err := errors.Join(readErr, statErr, listErr); err != nil {
			t.Fatal(err)
		}
		if string(got) != want || info.Mode() != 0o660 || len(entries) != 2 {
			t.Errorf("content %q (want %q), mode %v, directory %v", got, want, info.Mode(), entries)
		}
	}
	err := userfile.Write(link, 0o644, func(w io.Writer) error {
		_, err := w.Write(make([]byte, 1<<16))
		return errors.Join(err, io.ErrShortWrite)
	})
	if !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("failed write returned %v", err)
	}
	check("old")
	if err := userfile.WriteBytes(link, []byte("new"), 0o644); err != nil {
		t.Fatal(err)
	}
	check("new")
}

// FuzzDecode checks that a text decodes to the same result from UTF-8 and from UTF-16.
func FuzzDecode(f *testing.F) {
	f.Add("a,b\r\nü\n")
	f.Add("\xff\xfea\x00")
	f.Fuzz(func(t *testing.T, text string) {
		want, err := userfile.Decode([]byte(text))
		if err != nil || !utf8.ValidString(text) || strings.Contains(text, "\x00") {
			return
		}
		if got, err := userfile.Decode(asUTF16("\ufeff"+text, binary.LittleEndian)); err != nil || string(got) != string(want) {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	})
}
