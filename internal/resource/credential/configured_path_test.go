package credential

import "testing"

func TestMaskConfiguredPath(t *testing.T) {
	for path, want := range map[string]string{
		"/api/v1/reports/":                        "/api/v1/reports/",
		"/hooks/team/abc":                         "/hooks/REDACTED/REDACTED",
		"/services/kq7Zt3VbX9mWp2LsYd8RfHc4/send": "/services/REDACTED/send",
		"/0b8e6f52-7c1d-4a39-9e57-d2f41c6a83b0":   "/REDACTED",
	} {
		if got := MaskConfiguredPath(path); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}
