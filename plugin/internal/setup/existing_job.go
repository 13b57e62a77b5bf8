package setup

import (
	"io/fs"
	"os"
	"regexp"

	"github.com/mesh-audit/mesh-audit/internal/lib/project"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// Job describes the CI job that checks a repository's pull requests.
type Job struct {
	File           string // empty if no job was found
	System         string // one of CISystems
	IsCurrent      bool   // it runs this version of mesh-audit
	HasTrafficFlag bool
	Downloads      bool
}

var (
	yamlComment  = regexp.MustCompile(`(?m)(^|\s)#.*`)
	checkStep    = regexp.MustCompile(`uses:.*(mesh-audit|` + regexp.QuoteMeta(project.Repository) + `)@|mesh[-_]audit"? diff`)
	trafficFlag  = regexp.MustCompile(`--(traffic|prometheus)\b`)
	downloadFlag = regexp.MustCompile(`allow-network(\s|[=:] *["']?(known|true))`)
)

// FindJob searches the files in which init writes jobs, and those beside them. version is that of this binary.
func FindJob(root, version string) Job {
	for _, place := range []struct{ system, pattern string }{
		{"github", ".github/workflows/*.y*ml"}, {"gitlab", ".gitlab-ci.yml"}, {"gitlab", ".gitlab/*.y*ml"},
	} {
		names, _ := fs.Glob(os.DirFS(root), place.pattern) // the patterns are valid
		for _, name := range names {
			name = slashpath.Join(root, name)
			text, _ := userfile.Read(name, userfile.Config) // an unreadable file runs no job
			text = yamlComment.ReplaceAll(text, nil)
			if !checkStep.Match(text) {
				continue
			}
			pinned := regexp.MustCompile(`[@"]` + regexp.QuoteMeta(pinOf(version, ownCommit()).Version) + `["\s]`)
			return Job{
				File: name, System: place.system, IsCurrent: pinned.Match(text),
				HasTrafficFlag: trafficFlag.Match(text), Downloads: downloadFlag.Match(text),
			}
		}
	}
	return Job{}
}
