package selfcheck_test

import (
	"log"
	"os"
	"testing"
)

// TestMain runs the tests in the repository's root, to which all their paths are relative.
func TestMain(m *testing.M) {
	err := os.Chdir("../../..")
	if err != nil {
		log.Fatal(err)
	}
	m.Run()
}
