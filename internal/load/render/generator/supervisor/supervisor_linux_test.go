package supervisor

import (
	"os"
	"testing"
)

func TestOnlyChildrenAreKilled(t *testing.T) {
	child, err := start("/bin/sh", []string{"sh", "-c", "exec sleep 90"})
	if err != nil {
		t.Fatal(err)
	}
	if !killChild(child) || killChild(child) || killChild(os.Getpid()) {
		t.Error("killChild must end a running child, and no other process")
	}
}
