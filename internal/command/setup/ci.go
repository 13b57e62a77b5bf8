package setup

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
)

const (
	project    = "mesh-audit/mesh-audit"
	projectURL = "https://github.com/" + project
	// latestRelease is what the jobs use if this binary is not a release.
	latestRelease = "v0.1.0"
)

// CISystems are the values of --ci.
var CISystems = []string{"github", "gitlab"}

var releaseVersion = regexp.MustCompile(`^v\d+\.\d+\.\d+(-(alpha|beta|rc)[.\d]*)?$`)

// Jobs returns a CI configuration with a job for each environment. version is that of this binary.
func Jobs(system, root string, environments []string, version string) File {
	if !releaseVersion.MatchString(version) {
		version = latestRelease
	}
	if system == "github" {
		return File{
			Name: filepath.Join(root, ".github", "workflows", "mesh-audit.yaml"), Text: githubWorkflow(environments, version),
			NextStep: "Merge it with the settings file, and then make each of its jobs a required status check.",
		}
	}
	file := File{Name: filepath.Join(root, ".gitlab-ci.yml"), Text: gitlabJobs(environments, version)}
	file.NextStep = "Merge it with the settings file, and then require pipelines to succeed."
	if exists(file.Name) {
		file.Name = filepath.Join(root, ".gitlab", "mesh-audit.yml")
		file.NextStep = `Add "local: .gitlab/mesh-audit.yml" to the "include" list in .gitlab-ci.yml. ` + file.NextStep
	}
	return file
}

const githubHeader = `name: mesh-audit
on: [pull_request, merge_group]
permissions:
  contents: read
  pull-requests: write # to comment
jobs:
`

const githubJob = `  mesh-audit-%s:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: %s@%s
        with:
          args: %s
          fail-on: lost
          allow-network: known
`

var unsafeInJobID = regexp.MustCompile(`[^\w-]`)

func githubWorkflow(environments []string, version string) string {
	var text strings.Builder
	text.WriteString(githubHeader)
	for _, name := range environments {
		fmt.Fprintf(&text, githubJob, unsafeInJobID.ReplaceAllString(name, "_"), project, version, scalar("--environment="+name))
	}
	return text.String()
}

// gitlabTemplate compares with the target branch's commit in a merged results pipeline, and otherwise with the merge base.
const gitlabTemplate = `.mesh-audit:
  image: buildpack-deps:stable-scm
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  variables:
    MESH_AUDIT_RELEASE: %s/releases/download/%s
    MESH_AUDIT_CACHE_DIR: $CI_PROJECT_DIR/.cache/mesh-audit
  cache:
    key: $CI_JOB_NAME_SLUG
    paths: [.cache/mesh-audit]
  before_script:
    - archive=kubectl-mesh_audit_linux_$(dpkg --print-architecture).tar.gz
    - (cd /tmp && curl -fsSL --retry 3 -O "$MESH_AUDIT_RELEASE/$archive" -O "$MESH_AUDIT_RELEASE/checksums.txt")
    - (cd /tmp && sha256sum --check --ignore-missing checksums.txt && tar -xzf "$archive" -C /usr/local/bin kubectl-mesh_audit)
    - base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
    - git fetch --depth=1 origin "$base"
`

const gitlabJob = `
%s:
  extends: .mesh-audit
  script:
    - %s
`

func gitlabJobs(environments []string, version string) string {
	var text strings.Builder
	fmt.Fprintf(&text, gitlabTemplate, projectURL, version)
	for _, name := range environments {
		command := `kubectl-mesh_audit diff --base "$base" --environment ` + shell.Quote(name) +
			" --fail-on lost --settings-from base --allow-network=known"
		fmt.Fprintf(&text, gitlabJob, scalar("mesh-audit-"+name), scalar(command))
	}
	return text.String()
}
