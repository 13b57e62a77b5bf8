package update

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/plugin/internal/setup"
)

const notSaved = "warning: the traffic data was not saved, so the pull request check can fail. "

// datedTraffic returns the data of a run that can be saved, or nil. It also returns the other files that the setting lacks.
func (e *Environment) datedTraffic(run Run) (data *savedtraffic.File, otherFiles []string) {
	add := func(part *savedtraffic.File) {
		data = cmp.Or(data, &savedtraffic.File{})
		data.Extend(part)
		data.IsPartial = data.IsPartial || part.IsPartial || len(part.Warnings) > 0
	}
	if run.Export != nil {
		add(run.Export)
	}
	for _, name := range run.TrafficFiles {
		if listsFile(e.own.Values(settings.TrafficKey), name) {
			continue
		}
		if file := savedtraffic.OpenDated(name); file != nil {
			add(file)
		} else {
			otherFiles = append(otherFiles, name)
		}
	}
	return data, otherFiles
}

// saveTraffic adds data to the first file of the setting that can take it. The text says what was saved, or why nothing was.
func (e *Environment) saveTraffic(ctx context.Context, data *savedtraffic.File) (text string, err error) {
	if data.IsPartial {
		return notSaved + "The data is incomplete.", nil
	}
	var obstacles []string
	for _, file := range e.own.TrafficFiles() {
		obstacle := e.obstacleToSaving(ctx, file)
		if obstacle == "" {
			return e.writeTraffic(data, file)
		}
		obstacles = append(obstacles, obstacle)
	}
	return notSaved + strings.Join(obstacles, " "), nil
}

// obstacleToSaving returns why a file must not be written, with the remedy, or "".
func (e *Environment) obstacleToSaving(ctx context.Context, file settings.TrafficFile) string {
	addFile := "Add a file such as " + settings.SuggestedTrafficFile(e.Name) + " to the traffic setting."
	top := slashpath.Dir(e.all.Name)
	inRepository := relativeTo(top, file.Name)
	users := environmentsUsing(e.all, file.Name)
	switch {
	case len(users) > 1:
		return "The environments " + textui.Examples(users, shownExamples) + " share " + file.Name + ". Give each its own traffic setting."
	case hasLink(top, inRepository):
		return "The path " + file.Name + " contains a symbolic link. Replace the link with a regular file or directory."
	case len(gitignore.Matching(ctx, top, []string{inRepository})) > 0:
		return "Git ignores " + file.Name + ". Remove it from .gitignore."
	case file.Missing && !file.CanBeSaved(), !file.Missing && !isExtensible(file.Name):
		return file.Name + " has another format. " + addFile
	}
	for _, options := range e.repository.Renderings(file.Name) {
		if exclusions := setup.Exclusions(ctx, options, file.Name); len(exclusions) > 0 {
			return exclusions[0].What + " " + exclusions[0].Remedy
		}
	}
	return ""
}

func isExtensible(name string) bool {
	_, err := savedtraffic.Open(name)
	return err == nil
}

// relativeTo returns the path from a directory to a file, without resolving links.
func relativeTo(dir, name string) string {
	from, dirErr := slashpath.Abs(dir)
	to, nameErr := slashpath.Abs(name)
	relative, err := slashpath.Rel(from, to)
	if errors.Join(dirErr, nameErr, err) != nil {
		return name
	}
	return relative
}

func hasLink(dir, relative string) bool {
	for name := relative; name != slashpath.Dir(name); name = slashpath.Dir(name) {
		info, err := os.Lstat(slashpath.Join(dir, name))
		if err == nil && info.Mode()&fs.ModeSymlink != 0 {
			return true
		}
	}
	return false
}

func (e *Environment) writeTraffic(data *savedtraffic.File, file settings.TrafficFile) (text string, err error) {
	watched, err := userfile.Watch(file.Name)
	if err == nil {
		_, err = data.Save(watched, nil, e.Redact)
	}
	if errors.As(err, new(*delivery.SecretInTrafficError)) {
		return notSaved + "The cause is that " + err.Error() + ". Otherwise, accept the change with diff --accept.", nil
	}
	if err != nil {
		return "", fmt.Errorf("the manifests were written, but the traffic data was not saved: %w", err)
	}
	text = "Saved the traffic data to " + file.Name + ". Commit it too, because the pull request check reads it."
	if file.Missing {
		text += " The file names the pods and hosts of the whole mesh. To opt out, delete it, and remove the traffic key from " + e.all.Name + "."
	}
	if time.Since(data.End()) > settings.ReviewLifetime {
		text += " The data is too old for the check to rely on it, so read current data with --prometheus."
	}
	return text, nil
}
