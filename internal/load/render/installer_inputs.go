package render

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// installedChart is a chart with the commands that install it.
type installedChart struct {
	first  Installer
	copied *Installer // the command that the settings file repeats; nil if it does not declare the chart
}

// consumer is a release or resource whose real values are not, or not all, evaluated.
type consumer struct {
	name string // a noun phrase
	// owner identifies the consumer and the source of the values. They are compared only if both revisions have it.
	owner   string
	isIstio bool
	reads   func(value) bool
	variant string // the name of another environment that has the consumer, if any
}

// releaseConsumer includes the chart's entries in the settings in the owner: a change that updates them is analyzed.
func (r *run) releaseConsumer(name string, chart source.Path, isIstio bool) consumer {
	owner := []any{name}
	for _, e := range r.entries {
		if e.release != nil && (e.path.Join(e.release.Chart).Key() == chart.Key() || e.release.Name == name) {
			owner = append(owner, e.release.digest())
		}
	}
	used := meshValues(chart)
	return consumer{
		name: "Helm release " + name, owner: source.Digest(owner...), isIstio: isIstio,
		reads: func(v value) bool { return used.overlap(v.Path) },
	}
}

// recordValues records the values that feed a consumer's mesh resources, although the analysis does not use them.
func (r *run) recordValues(c consumer, values []value) {
	summary := &r.out.Summary
	summary.Unanalyzed = append(summary.Unanalyzed, Unanalyzed{Owner: c.owner})
	occurrences := map[string]int{} // several profiles or files can set the same value
	for _, v := range values {
		if v.isInert(c.isIstio) || !c.reads(v) {
			continue
		}
		digest := source.Digest(v)
		occurrences[digest]++
		part := Unanalyzed{
			Object: fileRef(v.at.File), Owner: c.owner, Digest: fmt.Sprint(digest, occurrences[digest]), code: unevaluatedCode,
			Reason: effect.Problem("the change affects an input of %s that the analysis does not use.", c.name).Next(useRender),
		}
		if len(v.Path) > 0 { // deeper keys can be data
			part.Reason = effect.Problem("the change affects the value %s of %s, but the analysis does not read it from this file.",
				v.Path[0], c.name).
				Next(`Set the new value under "releases" in .mesh-audit.yaml, or use --render COMMAND.`)
		}
		if c.variant != "" {
			part.Scope, part.Subject = affectsOtherEnvironment, c.variant
		}
		part.Object.Source = v.at
		summary.Unanalyzed = append(summary.Unanalyzed, part)
	}
}

// recordAddresses records the addresses in an installer's inline values and in some unused values, unless the settings repeat them.
func (r *run) recordAddresses(c consumer, i *Installer, unused []value) {
	var declared []address
	for _, e := range r.entries {
		if e.declares(i) {
			declared = append(declared, e.release.addresses()...)
		}
	}
	record := func(at result.Source, addresses []address) {
		part := Unanalyzed{
			Object: fileRef(at.File), Owner: c.owner, code: unevaluatedCode,
			Reason: effect.Problem("the change gives %s a new address, but the analysis does not read it from this file.", c.name).
				Next(`Set the new value under "releases" in .mesh-audit.yaml, or use --render COMMAND.`),
		}
		if c.variant != "" {
			part.Scope, part.Subject = affectsOtherEnvironment, c.variant
		}
		part.Object.Source = at
		summary := &r.out.Summary
		summary.Unanalyzed = append(summary.Unanalyzed, addressParts(part, effect.Unmatched(addresses, declared, address.digest))...)
	}
	record(i.Source, i.known.addresses())
	for _, v := range unused {
		if len(v.Path) > 0 {
			record(v.at, addressesIn("", nestedIn(v.Path, v.Content)))
		}
	}
}

// valuesInMentionedFiles returns the content of the files that a value names, except those that a release or a trial applies.
func (r *run) valuesInMentionedFiles(v value, dirs ...source.Path) (values []value) {
	summary := &r.out.Summary
	for _, dir := range dirs {
		for _, file := range mentionedPaths(dir, fmt.Sprint(v.Content)) {
			isApplied := summary.referenced[file.Key()]&read != 0 || file.Base() == "values.yaml" && helm.IsChart(file.Dir())
			for _, chart := range summary.unusedValues {
				isApplied = isApplied || chart.valuesTexts[file.String()] != nil
			}
			if isApplied || !file.IsFile() {
				continue
			}
			summary.referenced.add(file.Key(), compared)
			for _, found := range valuesInFile(file) {
				found.Path = slices.Concat(v.Path, found.Path)
				values = append(values, found)
			}
		}
	}
	return values
}

// collectInstallers records the values of scripts and other tools that the settings file does not repeat.
// It returns the installers whose literal values are compared.
func (r *run) collectInstallers() (covered []Installer) {
	for _, installed := range r.installed {
		first := &installed.first
		if installed.copied == nil && !r.dependsOnInstaller(first) {
			continue
		}
		common := r.releaseConsumer(first.known.Name, first.chart, first.IsIstio)
		for i, command := range slices.Concat([]Installer{*first}, first.repeated) {
			isCopied := installed.copied != nil && installed.copied.known == command.known
			c := common
			c.owner = source.Digest(c.owner, command.known.Chart)
			if !isCopied {
				c.owner = source.Digest(c.owner, i, len(first.repeated))
			}
			for name, variant := range first.Variants {
				if installed.copied != nil && !isCopied && variant.known == command.known {
					c.variant = name
				}
			}
			values := r.valuesOf(&command, isCopied)
			r.recordValues(c, values)
			r.recordAddresses(c, &command, values)
			covered = append(covered, command)
		}
	}
	return covered
}

// dependsOnInstaller reports whether an installer is the only known way in which a chart of the environment is deployed.
func (r *run) dependsOnInstaller(i *Installer) bool {
	return !i.chart.IsZero() && r.out.Summary.entries[i.chart.Join("Chart.yaml").Key()] && !isTestPath(source.Open(r.Tree, i.Source.File))
}

// valuesOf returns the values that are known only when an installer runs. Unless the settings repeat it, it also returns the literals.
func (r *run) valuesOf(i *Installer, isCopied bool) (values []value) {
	file := source.Open(r.Tree, i.Source.File)
	for _, p := range i.computed {
		v := value{Path: helm.SplitPath(p.Name), Content: p.Value, at: i.Source}
		values = append(values, r.valuesInMentionedFiles(v, file.Dir(), file.Root())...)
		v.Content = shellVariable.ReplaceAllString(p.Value, "$1$2$3")
		values = slices.Concat(values, []value{v}, assignmentsOf(p, file))
	}
	files, inline := i.known.significantValues(path.Clean)
	values = append(values, r.valuesInMentionedFiles(value{Content: strings.Join(files, " ")}, source.Open(r.Tree, "."))...)
	if isCopied {
		return values
	}
	if len(inline.Merged) > 0 {
		values = append(values, valuesBelow(value{at: i.Source}, inline.Merged)...)
	}
	return append(values, value{Content: []any{i.known.Namespace, i.known.Version, files}, at: i.Source})
}

var variableAssignment = textscan.MustCompile(`(?m)(?:^|\s)(\w+) *(?:[?:]?=|: ) *(\S.*?)\s*(?: #.*)?$`)

// assignmentsOf returns the values that a script, or a file that it includes, gives to the variables of a flag.
func assignmentsOf(p helm.Parameter, script source.Path) (values []value) {
	code, _ := script.Read() // it was read before
	included := strings.Join(includeCommand.FindAllString(string(code), -1), "\n")
	files := slices.Concat(mentionedPaths(script.Dir(), included), mentionedPaths(script.Root(), included))
	files = slices.DeleteFunc(files, func(file source.Path) bool { return file.Base() == ".env" }) // Git usually ignores it
	for _, file := range append(files, script) {
		text, _ := file.Read() // an unreadable file counts as empty
		for _, match := range variableAssignment.FindAllStringSubmatch(withoutComments(string(text)), -1) {
			isUsed := slices.ContainsFunc(shellVariable.FindAllStringSubmatch(p.Value, -1), func(m []string) bool { return m[1]+m[3] == match[1] })
			if isUsed {
				values = append(values, value{Path: helm.SplitPath(p.Name), Content: match[2], at: result.Source{File: file.String()}})
			}
		}
	}
	return values
}

var includeCommand = textscan.MustCompile(`(?m)^\s*(source|\.|-?include) .*`)
