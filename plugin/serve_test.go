package plugin_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"

	"github.com/rogpeppe/go-internal/testscript"
)

// serve is the script command "serve VARIABLE DIR". It serves a directory on loopback, sets VARIABLE to its URL
// and VARIABLE_HOST to its host, and logs the requests to DIR.log.
func serve(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: serve VARIABLE DIR")
	}
	dir := ts.MkAbs(args[1])
	requests, err := os.OpenFile(dir+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	ts.Check(err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := fmt.Fprintln(requests, r.URL.Path); err == nil {
			http.FileServer(http.Dir(dir)).ServeHTTP(w, r)
		}
	}))
	ts.Defer(func() {
		server.Close()
		ts.Check(requests.Close())
	})
	ts.Setenv(args[0], server.URL)
	ts.Setenv(args[0]+"_HOST", server.Listener.Addr().String())
}
