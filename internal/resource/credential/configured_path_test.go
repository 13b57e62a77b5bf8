package credential

import "testing"

func TestMaskConfiguredPath(t *testing.T) {
	isPublic := func(segment string) bool { return segment == "api" }
	for path, want := range map[string]string{
		"/":                        "/",
		"/api/reports/":            "/api/REDACTED/",
		"/api/push/Xy7KpQ2mNa":     "/api/REDACTED/REDACTED",
		"/login/admin:hunter2/api": "/REDACTED/REDACTED/api",
	} {
		if got := MaskConfiguredPath(path, isPublic); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}
