package release

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"sync"
)

const token = "test-token"

type comment struct {
	ID   int    `json:"id"`
	Body string `json:"body"`
}

// newForge imitates the comment APIs of GitHub and GitLab for pull request 7, and serves the files in DIR/served.
// It logs the requests in DIR/requests, and saves the latest comment as DIR/comment.md.
func newForge(dir string) http.Handler {
	const pageSize = 100
	var comments []comment
	for i := range pageSize { // the job's comment is on the second page
		comments = append(comments, comment{i + 1, "> <!-- mesh-audit -->\nA reply that quotes the report."})
	}
	list := func(w http.ResponseWriter, r *http.Request) error {
		page, _ := strconv.Atoi(r.FormValue("page"))
		rest := comments[min(max(page-1, 0)*pageSize, len(comments)):]
		return json.NewEncoder(w).Encode(rest[:min(pageSize, len(rest))])
	}
	save := func(_ http.ResponseWriter, r *http.Request) error {
		c := comment{Body: r.PostFormValue("body")}
		if r.Header.Get("Authorization") != "" { // GitHub accepts only JSON
			if err := json.NewDecoder(r.Body).Decode(&c); err != nil {
				return err
			}
		}
		if c.ID, _ = strconv.Atoi(r.PathValue("id")); r.Method == http.MethodPost {
			comments = append(comments, c)
			c.ID = len(comments)
		}
		comments[c.ID-1] = c
		return os.WriteFile(dir+"/comment.md", []byte(c.Body), 0o600)
	}
	routes := http.NewServeMux()
	routes.Handle("GET /", http.FileServer(http.Dir(dir+"/served")))
	for _, api := range []struct{ comments, update, header, scheme string }{
		{"/repos/o/r/issues/7/comments", "PATCH /repos/o/r/issues/comments/{id}", "Authorization", "Bearer "},
		{"/api/v3/repos/o/r/issues/7/comments", "PATCH /api/v3/repos/o/r/issues/comments/{id}", "Authorization", "Bearer "},
		{"/api/v4/projects/1/merge_requests/7/notes", "PUT /api/v4/projects/1/merge_requests/7/notes/{id}", "Private-Token", ""},
	} {
		for pattern, handle := range map[string]func(http.ResponseWriter, *http.Request) error{
			"GET " + api.comments: list, "POST " + api.comments: save, api.update: save,
		} {
			routes.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get(api.header) != api.scheme+token {
					w.WriteHeader(http.StatusUnauthorized)
				} else if err := handle(w, r); err != nil {
					http.Error(w, err.Error(), http.StatusBadRequest)
				}
			})
		}
	}
	var mu sync.Mutex
	var requests []byte
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		requests = fmt.Appendln(requests, r.Method, r.URL.Path)
		_ = os.WriteFile(dir+"/requests", requests, 0o600) // a script fails if the file is missing
		routes.ServeHTTP(w, r)
	})
}
