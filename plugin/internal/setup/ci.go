package setup

import (
	"cmp"
	"embed"
	"regexp"
	"runtime/debug"
	"strings"
	"text/template"

	"github.com/mesh-audit/mesh-audit/internal/lib/project"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// CISystems are the values of --ci.
var CISystems = []string{"github", "gitlab"}

// The files in which init writes a job.
const (
	gitHubWorkflow = ".github/workflows/mesh-audit.yaml"
	gitLabPipeline = ".gitlab-ci.yml"
	gitLabInclude  = ".gitlab/mesh-audit.yml"
)

//go:embed ci_*.tmpl
var jobTemplates embed.FS

// buildCommit is set by "make build", because Go does not record the commit in every checkout.
var buildCommit string

var (
	releaseVersion = regexp.MustCompile(`^v\d+\.\d+\.\d+(-(alpha|beta|rc)[.\d]*)?$`)
	gitLabJob      = regexp.MustCompile(`(?m)^mesh-audit:`)
	pseudoVersion  = regexp.MustCompile(`\d{14}-([0-9a-f]{12})`)
)

// fullCommitLength is the number of hexadecimal digits in a SHA-1 object name.
const fullCommitLength = 40

// pin identifies the build of mesh-audit that a job runs.
type pin struct {
	Version   string // a release, a commit or "main"
	ActionRef string // GitHub does not accept an abbreviated commit
	DevNote   string // empty for a release
}

func pinOf(version, commit string) pin {
	if releaseVersion.MatchString(version) {
		return pin{Version: version, ActionRef: version}
	}
	actionRef := "main"
	if len(commit) >= fullCommitLength {
		actionRef = commit
	}
	if match := pseudoVersion.FindStringSubmatch(version); match != nil {
		commit = cmp.Or(commit, match[1]) // all that "go install" records
	}
	if commit == "" {
		return pin{"main", actionRef, "This development build does not record its commit, so the job compiles mesh-audit's main branch."}
	}
	return pin{commit, actionRef,
		"This is a development build, so the job compiles mesh-audit from commit " + commit[:min(len(commit), 12)] +
			", which must be published."}
}

func ownCommit() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				return cmp.Or(buildCommit, setting.Value)
			}
		}
	}
	return buildCommit
}

// Jobs returns a CI configuration that checks every environment in the settings file. version is that of this binary.
func (r *Repository) Jobs(system, version string) File {
	root := r.Root
	job := struct {
		pin
		Submodules, Included bool
		Render               string // a YAML scalar
		Repository           string // that publishes mesh-audit
	}{pin: pinOf(version, ownCommit()), Submodules: exists(slashpath.Join(root, ".gitmodules"))}
	job.Repository = project.Repository
	next := "Merge the job with the settings file."
	if r.Generator != "" {
		job.Render = renderInput(system, r.Generator)
		next = "In the job, install the programs that the command needs. " + next
	}
	name := gitHubWorkflow
	requirement := "make mesh-audit a required status check"
	if system == "gitlab" {
		name = gitLabPipeline
		requirement = "require pipelines to succeed"
		next = "For merge request comments, set the CI/CD variable MESH_AUDIT_GITLAB_TOKEN. " + next
		pipeline, _ := userfile.Read(slashpath.Join(root, name), userfile.Config) // a missing file has no job
		job.Included = exists(slashpath.Join(root, name)) && !gitLabJob.Match(pipeline)
		if job.Included {
			name = gitLabInclude
			next = `Add "local: ` + name + `" to the "include" list in .gitlab-ci.yml. The job joins your merge request or branch ` +
				"pipelines. If no other job runs before a merge, change its stage. " + next
		}
	}
	var text strings.Builder
	_ = template.Must(template.ParseFS(jobTemplates, "ci_"+system+".tmpl")).Execute(&text, job) // only a wrong template can fail
	next = strings.TrimSpace(job.DevNote + " " + next)
	return File{Name: slashpath.Join(root, name), Text: text.String(), NextStep: next, Requirement: requirement}
}

// renderInput returns the YAML value that passes a command to a job, so that the CI system expands nothing in it.
func renderInput(system, command string) string {
	if system == "gitlab" {
		return scalar("render=" + shell.Quote(command))
	}
	return scalar(strings.ReplaceAll(command, "${{", "${{ '${{' }}"))
}
