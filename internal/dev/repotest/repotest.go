// Package repotest generates GitOps repositories, and renders them with Kustomize and Helm.
// It shares no code with the plugin's renderers, so tests can use it to check what the written files deploy.
package repotest

import (
	"cmp"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/git/gitenv"
)

// Layout is the way in which a repository is deployed.
type Layout string

// The layouts.
const (
	Plain    Layout = "plain"    // a directory for each team
	Teams    Layout = "teams"    // a kustomization for each team
	Overlays Layout = "overlays" // an overlay of a shared base for each team and environment
	Flux     Layout = "flux"     // those overlays, with a Flux Kustomization for each
	Argo     Layout = "argo"     // those overlays or plain directories, with an Argo CD Application for each
	Charts   Layout = "charts"   // a local chart for each team, with Argo CD Applications

	AppOfApps    Layout = "app-of-apps"   // one shared chart, with an Application for each workload
	HelmReleases Layout = "helm-releases" // one remote chart, with a HelmRelease for each workload
)

// ReleaseLayouts have no file in which a workload can be edited. Their mesh must come from a snapshot.
var ReleaseLayouts = []Layout{AppOfApps, HelmReleases}

// Layouts lists the other layouts.
var Layouts = []Layout{Plain, Teams, Overlays, Flux, Argo, Charts}

// Selected is the environment that a test updates.
const Selected = "prod"

// Options select the features of a repository. The seed decides the rest.
type Options struct {
	Layout Layout
	Seed   uint64
	// Teams is the number of teams, at most 4. Zero means 4.
	Teams int
	// NoPrefixes omits namePrefix.
	NoPrefixes bool
	// Extra returns more documents for a team, such as policies. Their namespace is added if the layout needs it. It can be nil.
	Extra func(team *Team, random *rand.Rand) []string
}

// Repository is a Git work tree with one commit.
type Repository struct {
	Dir   string
	Teams []*Team
	Calls []Call
	// Environments has the roots that each environment deploys.
	Environments map[string][]Root
	// Input has the arguments that read the selected environment, and Target is the directory to update.
	Input  []string
	Target string

	// Variables are the values of a Secret that Flux substitutes. They can be nil.
	Variables map[string]string

	remoteChart string // a directory outside the repository
	hasHub      bool   // Argo CD runs in a management cluster
	options     Options
	random      *rand.Rand
	files       map[string]string
}

// Team owns a namespace of the same name.
type Team struct {
	Name string
	Apps []string
	// Prefix is the namePrefix of its overlays.
	Prefix string
	// IsShared reports that both environments deploy its chart.
	IsShared bool
	// Hosts are those of its existing Sidecar. They are nil if it has none.
	Hosts []string
	// HasSharedSidecar reports that both environments read those hosts from the same file.
	HasSharedSidecar bool
}

// Call is a request that really happens.
type Call struct {
	From, To *Team
	Client   string
	Server   string
}

// Host returns the name that the client uses.
func (c Call) Host() string {
	return c.To.Prefix + c.Server + "." + c.To.Name + ".svc.cluster.local"
}

// New generates a repository in a temporary directory.
func New(t testing.TB, o Options) *Repository {
	t.Helper()
	r := &Repository{
		Dir: t.TempDir(), Environments: map[string][]Root{}, options: o, files: map[string]string{},
		random: rand.New(rand.NewPCG(o.Seed, uint64(slices.Index(slices.Concat(Layouts, ReleaseLayouts), o.Layout)))),
	}
	r.addTeams()
	if r.HasReleases() {
		r.addReleases(t)
	} else {
		r.addLayout()
	}
	for name, text := range r.files {
		r.Write(t, name, text)
	}
	r.git(t, "init", "-q")
	r.git(t, "remote", "add", "origin", repositoryURL)
	r.Commit(t)
	return r
}

func (r *Repository) chance(percent int) bool { return r.random.IntN(100) < percent }

func (r *Repository) addTeams() {
	names := []string{"billing", "data", "search", "shop"}
	for _, name := range names[:cmp.Or(r.options.Teams, len(names))] {
		team := &Team{Name: name}
		for i := range 2 + r.random.IntN(2) {
			team.Apps = append(team.Apps, fmt.Sprint(name, "-app", i))
		}
		switch r.random.IntN(4) {
		case 0:
			team.Hosts = []string{"*/*"}
		case 1:
			team.Hosts = []string{"./*", "istio-system/*"}
		}
		r.Teams = append(r.Teams, team)
	}
	for _, from := range r.Teams {
		for _, client := range from.Apps {
			to := r.Teams[r.random.IntN(len(r.Teams))]
			r.Calls = append(r.Calls, Call{From: from, Client: client, To: to, Server: to.Apps[r.random.IntN(len(to.Apps))]})
		}
	}
}

// Traffic returns the calls as CSV.
func (r *Repository) Traffic() string {
	var text strings.Builder
	for _, c := range r.Calls {
		fmt.Fprintf(&text, "%s,%s,%s\n", c.From.Name, c.From.Prefix+c.Client, c.Host())
	}
	if r.Variables != nil {
		fmt.Fprintf(&text, "%s,%s,api.%s\n", r.Teams[1].Name, r.Teams[1].Apps[0], r.Variables["DOMAIN"])
	}
	return text.String()
}

// Path returns the absolute path of a file in the repository.
func (r *Repository) Path(name string) string { return filepath.Join(r.Dir, name) }

// Write creates or replaces a file.
func (r *Repository) Write(t testing.TB, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(r.Path(name)), 0o755))
	must(t, os.WriteFile(r.Path(name), []byte(text), 0o600))
}

// Files returns the content of each file in the work tree.
func (r *Repository) Files(t testing.TB) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(r.Dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == ".git":
			return fs.SkipDir
		case entry.IsDir():
			return nil
		}
		text, err := os.ReadFile(r.Path(name))
		files[name] = string(text)
		return err
	}))
	return files
}

// Commit commits all files.
func (r *Repository) Commit(t testing.TB) {
	t.Helper()
	r.git(t, "add", "-A")
	r.git(t, "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false",
		"commit", "-q", "--allow-empty", "--no-verify", "-m", "test")
}

func (r *Repository) git(t testing.TB, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "git", append([]string{"-C", r.Dir}, args...)...)
	cmd.Env = gitenv.WithoutRepository(os.Environ())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("git %q: %v\n%s", args, err, out)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
