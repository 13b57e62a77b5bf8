package render

import (
	"context"
	"maps"
	"path"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// This file reproduces the gaps that earlier releases reported for generators and scripts. They are never reported, but
// acceptance files contain their names and digests, so neither can change.

// unevaluatedCode marks the gap of an input of a program that is not run.
const unevaluatedCode result.GapCode = "unevaluated-input"

// Replacements pairs the gaps that earlier releases reported for the change with today's gaps for the same input.
func (c *Change) Replacements(current []result.Gap) (list []effect.Replacement) {
	if c.Base == nil || c.Head == nil || !slices.ContainsFunc(current, func(g result.Gap) bool { return g.Code == unevaluatedCode }) {
		return nil
	}
	before, after := c.Base.legacyParts(), c.Head.legacyParts()
	covered := map[result.Ref][]string{}
	for _, part := range slices.Concat(before, after) {
		covered[part.Object] = append(covered[part.Object], part.covers...)
	}
	for _, old := range UnanalyzedGaps(before, after, c.SeesRemovals, c.MayAffect) {
		successors := slices.DeleteFunc(slices.Clone(current), func(g result.Gap) bool {
			isCovered := g.Code == unevaluatedCode && slices.Contains(covered[old.Object], g.Object.Name)
			isSame := g.Object == old.Object && (g.Code == unevaluatedCode || slices.Equal(g.Facts, old.Facts))
			return g.Code != old.Code || !isSame && !isCovered
		})
		list = append(list, effect.Replacement{Old: old, New: successors})
	}
	return list
}

func (s *Summary) legacyParts() []Unanalyzed {
	parts := slices.Clone(s.Legacy)
	for _, part := range s.Unanalyzed {
		switch {
		case part.legacyDigest != "":
			part.Digest = part.legacyDigest
		case part.code == unevaluatedCode:
			continue
		}
		parts = append(parts, part)
	}
	return parts
}

func (s *Summary) addLegacy(part Unanalyzed) {
	part.code = unevaluatedCode
	s.Legacy = append(s.Legacy, part)
}

var (
	terraformExtensions = []string{".tf", ".tofu"}
	terraformBlock      = regexp.MustCompile(`(?m)^(resource|data|module|variable|output|provider|locals|terraform) [^\n]*\{`)
	jsonnetImport       = regexp.MustCompile(`\bimport(?:str)?\s+["']([^"']+)["']`)
)

// recordLegacyProgram records a program or Terraform block that mentions a route or policy, together with its relative imports.
func (s *Summary) recordLegacyProgram(file source.Path) {
	text, _ := file.Read() // an unreadable file had no gap
	if !mentionsTrafficAPI.Match(text) {
		return
	}
	blocks := []string{string(text)}
	if slices.Contains(terraformExtensions, path.Ext(file.Base())) {
		blocks = terraformBlock.Split(string(text), -1)
	}
	for _, block := range blocks {
		if !mentionsTrafficAPI.MatchString(block) {
			continue
		}
		files := map[string]string{file.Key(): file.String()}
		digest := source.Digest(textWithImports(file, block, files))
		s.addLegacy(Unanalyzed{
			Object: fileRef(file.String()), Digest: digest, Reason: generatesTraffic, covers: slices.Collect(maps.Values(files)),
		})
	}
}

// textWithImports adds the name of each imported file to files, by its key.
func textWithImports(file source.Path, text string, files map[string]string) string {
	all := []byte(source.Significant(text))
	for _, match := range jsonnetImport.FindAllStringSubmatch(text, -1) {
		if imported := file.Dir().Join(match[1]); files[imported.Key()] == "" {
			files[imported.Key()] = imported.String()
			content, _ := imported.Read() // a library from the search path is not in this directory
			all = append(all, textWithImports(imported, string(content), files)...)
		}
	}
	return string(all)
}

// recordLegacyCommands records the later commands for a declared release.
func (s *Summary) recordLegacyCommands(first *Installer) {
	for i := range first.repeated {
		later := &first.repeated[i]
		part := Unanalyzed{Object: fileRef(later.Source.File), Digest: later.known.digest(), OnlyNew: true}
		part.Object.Source = later.Source
		part.Owner, part.Reason = first.known.digest(), effect.Problem("The command changed.")
		s.addLegacy(part)
	}
}

// recordLegacyFlags records both versions of each edited flag whose value is known only when the script runs,
// unless neither a text nor false would affect the release.
func (r *run) recordLegacyFlags(ctx context.Context, e *entry, flags []helm.Parameter, script result.Ref) {
	owner := e.release.digest()
	r.out.Summary.legacyFlags[owner] = flags
	if r.Base == nil {
		return
	}
	before, existed := r.Base.legacyFlags[owner]
	identity := func(p helm.Parameter) string { return p.Name + "=" + shellVariable.ReplaceAllString(p.Value, "$1$2$3") }
	for _, p := range append(effect.Unmatched(flags, before, identity), effect.Unmatched(before, flags, identity)...) {
		hasEffect := func(value string) bool {
			inline, err := (&helm.Values{Parameters: []helm.Parameter{{Name: p.Name, Value: value}}}).Resolve()
			trial := *e.release
			trial.Values = append(slices.Clone(trial.Values), DeclaredValues{Inline: inline})
			return err != nil || !r.hasSameResources(ctx, e, e.path, &trial)
		}
		if existed && !credentialName.MatchString(p.Name) && (hasEffect(source.Placeholder(p.Name)) || hasEffect("false")) {
			r.out.Summary.addLegacy(Unanalyzed{Object: script, Owner: owner, Digest: source.Digest(p), Reason: effect.Problem("A flag changed.")})
		}
	}
}

// setLegacyDigest completes the part that omitGenerated just added. The digest omits the files that are only compared.
func (s *step) setLegacyDigest(dirs ...source.Path) {
	all := s.claims
	s.claims = maps.Clone(all)
	for key, use := range all {
		if use&^readByGenerator == compared {
			delete(s.claims, key)
		}
	}
	s.unanalyzed[len(s.unanalyzed)-1].legacyDigest = source.Digest(s.inputDigest(dirs...), s.targetNamespace)
	s.claims = all
}
