package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	noticesName  = "THIRD_PARTY_NOTICES"
	noticesIntro = "mesh-audit includes the following software, unmodified. The source code of each Go module is linked from its address.\n"
	// One line for each linked package: its directory, its module's directory and the module's name.
	packageFormat = "{{if .Standard}}{{.Dir}}\t{{context.GOROOT}}\tstd\n" +
		"{{else if not .Module.Main}}{{.Dir}}\t{{.Module.Dir}}\t{{.Module.Path}}@{{.Module.Version}}\n{{end}}"
)

var (
	legalFile    = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying|notice|patents)`)
	legalComment = regexp.MustCompile(`(?ms)^/\*! (.*?)^\*/`) // "make page" appends these to the bundle
)

// notices returns the licenses of the code that a platform's binary contains. A module without a license is an error.
func (r *release) notices(p platform) ([]byte, error) {
	packages, err := r.goCommand(p, "list", "-deps", "-f", packageFormat).Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages for %s: %w", p, err)
	}
	texts := map[string][]byte{}
	for line := range strings.Lines(string(packages)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		root, module, licensed := fields[1], fields[2], false
		for dir := fields[0]; strings.HasPrefix(dir, root); dir = filepath.Dir(dir) { // copied code can have its own license
			files, err := os.ReadDir(dir)
			if err != nil {
				return nil, err
			}
			for _, f := range files {
				if name := filepath.Join(dir, f.Name()); !f.IsDir() && legalFile.MatchString(f.Name()) && filepath.Ext(name) != ".go" {
					licensed = true
					if texts[module+" "+filepath.ToSlash(name[len(root)+1:])], err = os.ReadFile(name); err != nil {
						return nil, err
					}
				}
			}
		}
		if !licensed {
			return nil, fmt.Errorf("module %s has no license file in %s", module, root)
		}
	}
	out := []byte(noticesIntro)
	for _, title := range slices.Sorted(maps.Keys(texts)) {
		out = fmt.Appendf(out, "\n==== https://pkg.go.dev/%s\n\n%s", title, texts[title])
	}
	bundle, err := os.ReadFile(filepath.Join(r.root, "report/htmlreport/assets/report.min.js"))
	for _, match := range legalComment.FindAllSubmatch(bundle, -1) {
		out = fmt.Appendf(out, "\n==== npm: %s", match[1])
	}
	return out, err
}
