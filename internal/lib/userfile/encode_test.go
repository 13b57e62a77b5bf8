package userfile_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

func TestEncodeLike(t *testing.T) {
	for original, want := range map[string]string{
		"":                          "é\n",
		"a\nb\r\nc\n":               "é\n",
		"\xef\xbb\xbfa\r\n":         "\xef\xbb\xbfé\r\n",
		"\xff\xfea\x00\r\x00\n\x00": "\xff\xfe\xe9\x00\r\x00\n\x00",
		"\xfe\xff\x00a\x00\n":       "\xfe\xff\x00\xe9\x00\n",
	} {
		if got, err := userfile.EncodeLike([]byte(original), []byte("é\n")); err != nil || string(got) != want {
			t.Errorf("like %q: got %q, %v; want %q", original, got, err, want)
		}
	}
}
