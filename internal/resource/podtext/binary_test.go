package podtext

import (
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/unicode"
	corev1 "k8s.io/api/core/v1"
)

func TestBinaryData(t *testing.T) {
	const setting = "\r\nledger.url=http://ledger.data:8080/close\r\n"
	for name, c := range map[string]struct {
		encoding encoding.Encoding
		comment  string
		want     string
	}{
		"ISO 8859-1":         {charmap.ISO8859_1, "# clôture", "http ledger.data 8080"},
		"Shift JIS":          {japanese.ShiftJIS, "# 元帳", "http ledger.data 8080"},
		"UTF-16":             {unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "# clôture", "http ledger.data 8080"},
		"UTF-16 without BOM": {unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), "# clôture", ""},
		"archive":            {encoding.Nop, "PK\x03\x04\x00\x00", ""},
	} {
		content, err := c.encoding.NewEncoder().Bytes([]byte(c.comment + setting))
		if err != nil {
			t.Fatal(err)
		}
		configMap := &corev1.ConfigMap{BinaryData: map[string][]byte{"application.properties": content}}
		if got := strong(InConfigMap(TextOf(configMap))); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
