package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/internal/lib/project"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// File is a generated file.
type File struct {
	Name, Text string
	NextStep   string // what the user must do for the file to take effect; usually empty
	// Requirement is the action that makes a CI job block merges.
	Requirement string
}

// Root returns the root of the current Git repository relative to the current directory, or else ".".
func Root() string { return source.Open(nil, ".").Root().String() }

// ExistingSettings returns the name of the settings file in root, or "".
func ExistingSettings(root string) string {
	for _, name := range []string{settings.FileName, ".mesh-audit.yml"} {
		if exists(slashpath.Join(root, name)) {
			return slashpath.Join(root, name)
		}
	}
	return ""
}

// IsOwnFile reports whether a path is the settings file, a job that init writes, or in the directory of traffic data and accepted changes.
func IsOwnFile(name string) bool {
	own := []string{settings.FileName, ".mesh-audit.yml", ".mesh-audit", gitHubWorkflow, gitLabPipeline, gitLabInclude}
	return slices.ContainsFunc(own, func(file string) bool { return strings.Contains("/"+name+"/", "/"+file+"/") })
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

// IsCurrent reports whether the file already exists with the same text.
func (f File) IsCurrent() bool {
	text, err := userfile.Read(f.Name, userfile.Config)
	return err == nil && strings.ReplaceAll(string(text), "\r\n", "\n") == f.Text
}

// Create writes the missing files. If one exists with other content, it writes none and returns an error that matches fs.ErrExist.
func Create(files []File) error {
	files = slices.DeleteFunc(slices.Clone(files), File.IsCurrent)
	for _, f := range files {
		if exists(f.Name) {
			return fmt.Errorf("%s: %w", f.Name, fs.ErrExist)
		}
	}
	for _, f := range files {
		if err := os.MkdirAll(slashpath.Dir(f.Name), 0o777); err != nil {
			return err
		}
		out, err := os.OpenFile(f.Name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
		if err != nil {
			return err
		}
		_, err = out.WriteString(f.Text)
		if err = errors.Join(err, out.Close()); err != nil {
			return errors.Join(err, os.Remove(f.Name))
		}
	}
	return nil
}

// scalar quotes a YAML string if necessary.
func scalar(value string) string {
	node := yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value}
	if textui.Clean(value) != value {
		node.Style = yaml.DoubleQuotedStyle
	}
	text, _ := yaml.Marshal(&node) // cannot fail for a string
	return strings.TrimSuffix(string(text), "\n")
}

func writeSetting(text *strings.Builder, indentedKey, value string) {
	if value != "" {
		fmt.Fprintf(text, "%s: %s\n", indentedKey, scalar(value))
	}
}

func writeTrafficSetting(text *strings.Builder, environment string) {
	fmt.Fprintf(text, "    %s: [%s] # suggest --update saves the traffic data here\n",
		settings.TrafficKey, settings.SuggestedTrafficFile(environment))
}

// Settings returns the settings file.
func (r *Repository) Settings() File {
	var text strings.Builder
	text.WriteString("# yaml-language-server: $schema=" + project.URL() + "/raw/main/docs/settings.schema.json\n")
	fmt.Fprintf(&text, "# Settings for kubectl mesh-audit: %s/blob/main/docs/configuration.md\n", project.URL())
	text.WriteString("fail-on: [lost, unreachable]\naccepted: .mesh-audit/accepted\n")
	fmt.Fprintf(&text, "default-environment: %s\nenvironments:\n", scalar(r.Environments[0].Name))
	list := func(key string, values []string, convert func(string) string) {
		if len(values) > 0 {
			fmt.Fprintf(&text, "    %s\n", key)
		}
		for _, value := range values {
			fmt.Fprintf(&text, "      - %s\n", scalar(convert(value)))
		}
	}
	unchanged := func(value string) string { return value }
	// The filename flag splits its value at commas, as CSV.
	filename := func(name string) string {
		if name = r.fromRoot(name); strings.ContainsAny(name, `,"`) {
			return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
		}
		return name
	}
	for _, e := range r.Environments {
		if r.Generator != "" {
			fmt.Fprintf(&text, "  %s: # --render runs once for each environment, whose name is in $%s\n", e.Name, generator.Variable)
			writeTrafficSetting(&text, e.Name)
			continue
		}
		fmt.Fprintf(&text, "  %s:\n", scalar(e.Name))
		list("filename:", e.localFiles(), filename)
		if e.Recursive {
			text.WriteString("    recursive: true\n")
		}
		list("kustomize:", e.Kustomizations, r.fromRoot)
		list("exclude:", e.Exclude, unchanged)
		var remotes []string
		for _, remote := range e.remotes() {
			remotes = append(remotes, remote.Name+"="+r.fromRoot(remote.Path))
		}
		list("remote:", remotes, unchanged)
		writeSetting(&text, "    destination", e.Destination)
		writeSetting(&text, "    helmfile-environment", e.HelmfileEnvironment)
		if e.Version != nil {
			fmt.Fprintf(&text, "    istio-version: %s # keep equal to %s\n", e.Version.Version, textui.Clean(r.fromRoot(e.Version.Source.File)))
		}
		r.writeReleases(&text, e)
		list("var: # placeholders; replace them with the real values", e.Variables, unchanged)
		writeTrafficSetting(&text, e.Name)
	}
	return File{Name: slashpath.Join(r.Root, settings.FileName), Text: text.String()}
}
