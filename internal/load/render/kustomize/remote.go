package kustomize

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/load/render/download"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
)

// Kustomize reports the errors of Git and of its HTTP client only as text.
var (
	downloadError  = regexp.MustCompile(`git(\.exe)? (fetch|submodule)|status code \d+|Get "http`)
	temporaryError = regexp.MustCompile(`(?i)(returned error:|status code|HTTP) (408|429|5\d\d)\b|timed out|timeout[^=]|` +
		`connection (refused|reset)|failed to connect|could not resolve|temporary failure|unreachable|` +
		`early EOF|unexpected EOF|empty reply`)
	refusedRedirect = regexp.MustCompile(`unable to access '(https?://[^']+?)/?': The requested URL returned error: 30\d`)
)

// IsDownloadError reports whether a build failed to get a remote resource.
func IsDownloadError(err error) bool {
	return downloadError.MatchString(err.Error()) || IsTemporary(err)
}

// IsTemporary reports whether a download that failed with the error might succeed later.
func IsTemporary(err error) bool {
	return errors.Is(err, sandbox.ErrTime) || errors.As(err, new(lookupError)) || temporaryError.MatchString(err.Error())
}

// inheritedGitSettings is the number of settings that the user passes to Git in the environment.
var inheritedGitSettings, _ = strconv.Atoi(os.Getenv("GIT_CONFIG_COUNT")) // zero if unset

// userRewrites lists the user's insteadOf rules. The first call precedes setGitConfig and guardGit.
var userRewrites = sync.OnceValue(func() string {
	list := exec.CommandContext(context.Background(), "git", "config", "--null", "--get-regexp", `^url\..*\.insteadof$`)
	list.Dir = systemTempDir // a clone does not inherit the settings of the current repository
	out, _ := list.Output()  // fails if there are no rules
	return string(out)
})

// rewrite returns a Git setting that replaces a URL prefix. Git applies only the longest matching rule,
// so the setting includes the effect of the user's rules, which often add credentials.
func rewrite(prefix, replacement string) [2]string {
	target, longest := replacement, 0
	for rule := range strings.SplitSeq(userRewrites(), "\x00") {
		key, old, _ := strings.Cut(rule, "\n")
		if rest, ok := strings.CutPrefix(replacement, old); ok && len(old) > longest {
			target, longest = strings.TrimSuffix(strings.TrimPrefix(key, "url."), ".insteadof")+rest, len(old)
		}
	}
	return [2]string{"url." + target + ".insteadOf", prefix}
}

// runRestricted limits the hosts in the child, because a remote base can name further remote resources.
// Git rewrites every URL to a protocol that is not allowed, unless a longer prefix keeps the URL as it is.
func runRestricted(r *request) (response, error) {
	lookups := &lookupRecorder{next: download.OnlyHosts(r.Hosts)}
	settings := [][2]string{{"http.followRedirects", "false"}, {"url.unknown-host://.insteadOf", ""}}
	forms := []string{"https://%s/", "http://%s/", "ssh://git@%s/", "git@%s:"}
	for _, user := range r.Users {
		forms = append(forms, "https://"+user+"%s/", "http://"+user+"%s/", "ssh://"+user+"%s/", user+"%s:")
	}
	for _, host := range r.Hosts {
		for _, form := range forms {
			prefix := fmt.Sprintf(form, host)
			settings = append(settings, rewrite(prefix, prefix))
		}
	}
	for retried := map[string]bool{}; ; {
		if err := setGitConfig(settings); err != nil {
			return response{}, err
		}
		out, err := runOnline(r, lookups)
		out.LookupFailed = lookups.failed.Load()
		// Git cannot limit redirects to some hosts. GitLab redirects REPOSITORY to REPOSITORY.git, so that URL is tried directly.
		match := refusedRedirect.FindStringSubmatch(out.Failure)
		if match == nil || retried[match[1]] || strings.HasSuffix(match[1], ".git") || !slices.Contains(r.Hosts, download.Host(match[1])) {
			return out, err
		}
		url := match[1]
		retried[url], settings = true, slices.Insert(settings, 0, rewrite(url, url+".git")) // the first of equal prefixes wins
		for next := '-'; next <= 'z'; next++ {                                              // other repositories can start with the same text
			settings = append(settings, rewrite(url+string(next), url+string(next)))
		}
	}
}

func setGitConfig(settings [][2]string) error {
	err := errors.Join(os.Setenv("GIT_LFS_SKIP_SMUDGE", "1"), // a remote base can name any host in its .lfsconfig
		os.Setenv("GIT_CONFIG_COUNT", strconv.Itoa(inheritedGitSettings+len(settings))))
	for i, setting := range settings {
		n := strconv.Itoa(inheritedGitSettings + i)
		err = errors.Join(err, os.Setenv("GIT_CONFIG_KEY_"+n, setting[0]), os.Setenv("GIT_CONFIG_VALUE_"+n, setting[1]))
	}
	return err
}
