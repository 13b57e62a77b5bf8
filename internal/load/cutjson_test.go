package load

import (
	"encoding/json"
	"strings"
	"testing"
)

// FuzzJSONEnd checks that a valid value ends where encoding/json says, at any alignment, and that no part of it is complete.
func FuzzJSONEnd(f *testing.F) {
	f.Add(`{"spec": {"ports": [{"port": 80, "targetPort": "http"}, null], "selector": {"\u0061pp": "\ud83d"}}}`)
	f.Add(`["\\", "\"]", "\\\\\"{", {"}": "[\\"}, [[]], "|;=[\u005c"]`)
	f.Add(`"\\\\\\\"\\\""`)
	f.Fuzz(func(t *testing.T, text string) {
		jsonEnd([]byte(text), 0) // must not panic
		if text = strings.TrimSpace(text); !json.Valid([]byte(text)) || !strings.ContainsAny(text[:1], `{["`) {
			return
		}
		for padding := range 8 {
			wrapped := "[" + strings.Repeat(" ", padding) + text + "]"
			if got := jsonEnd([]byte(wrapped+`"]}`), 0); got != len(wrapped) {
				t.Fatalf("%s ends at %d, want %d", wrapped, got, len(wrapped))
			}
		}
		for size := range len(text) {
			if got := jsonEnd([]byte(text[:size]), 0); got != -1 {
				t.Fatalf("%s ends at %d, want -1", text[:size], got)
			}
		}
	})
}
