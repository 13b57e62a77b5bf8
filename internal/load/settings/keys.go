package settings

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
)

// Values are the options of a comparison that a flag or a key can set.
type Values struct {
	Sides                  input.Sides
	FailOn                 []string
	LintSkip, LintSeverity []string
	LintBudget             string
	AcceptedDir            string
}

// commaList is a list whose flag splits each value at commas, as CSV.
type commaList []string

// fields maps each key to its field, for the base and the head. sideKeys and knownHostKey have no entry,
// because their values are combined with the flags instead of being replaced by them.
func (v *Values) fields() map[string]any {
	s := &v.Sides
	return map[string]any{
		"filename":      (*commaList)(&s.Filenames),
		"recursive":     &s.Recursive,
		"kustomize":     &s.Kustomizations,
		"exclude":       &s.Exclude,
		NamespaceKey:    &s.Namespace,
		"on":            &s.On,
		"inject":        (*commaList)(&s.Inject),
		"revision":      &s.Istiod.Revision,
		"jwks-bytes":    &s.Istiod.KeySetBytes,
		"values":        &s.Rendering.Values,
		"var":           &s.Rendering.Variables,
		"chart-dir":     &s.Rendering.ChartDirs,
		destinationKey:  &s.Rendering.Destination,
		helmfileKey:     &s.Rendering.HelmfileEnvironment,
		"fail-on":       &v.FailOn,
		"lint-skip":     (*commaList)(&v.LintSkip),
		"lint-severity": (*commaList)(&v.LintSeverity),
		"lint-budget":   &v.LintBudget,
		"accepted":      &v.AcceptedDir,
	}
}

// clone returns values that share no list with v.
func (v Values) clone() Values {
	s := &v.Sides
	for _, field := range v.fields() {
		switch list := field.(type) {
		case *[]string:
			*list = slices.Clone(*list)
		case *commaList:
			*list = slices.Clone(*list)
		}
	}
	for _, list := range []*[]string{&s.Delete, &s.BaseEnv, &s.Istiod.Env, &s.Rendering.KnownHosts} {
		*list = slices.Clone(*list)
	}
	for _, list := range []*[]input.Remote{&s.Remotes, &s.BaseRemotes, &s.HeadRemotes} {
		*list = slices.Clone(*list)
	}
	return v
}

// apply sets the fields of the keys that are not typed, and returns the equivalent flags.
func (v *Values) apply(file File, keys []string, typed map[string]bool) (flags []string, err error) {
	return setFields(v.fields(), file, keys, typed)
}

func setFields(fields map[string]any, file File, keys []string, typed map[string]bool) (flags []string, err error) {
	for _, key := range keys {
		field, texts := fields[key], file.Values(key)
		isUsed := field != nil || slices.Contains(sideKeys, key)
		if !isUsed || typed[key] || len(texts) == 0 {
			continue
		}
		if err := setField(field, texts); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", file.Name, key, err)
		}
		separator := " "
		if _, isBool := field.(*bool); isBool {
			separator = "="
		}
		for _, text := range texts {
			flags = append(flags, "--"+key+separator+textui.Clean(shell.Quote(text)))
		}
	}
	return flags, nil
}

// setField parses the values of a key as its flag does.
func setField(field any, texts []string) (err error) {
	last := texts[len(texts)-1]
	switch field := field.(type) {
	case *[]string:
		*field = texts
	case *commaList:
		*field, err = splitAtCommas(texts)
	case *bool:
		*field, err = strconv.ParseBool(last)
		if err != nil {
			return fmt.Errorf("%q is neither true nor false", last)
		}
	case *string:
		*field = last
		return checkSingle(texts)
	case *int:
		number, err := strconv.ParseInt(last, 0, 0)
		if err != nil {
			return fmt.Errorf("%q is not an integer", last)
		}
		*field = int(number)
		return checkSingle(texts)
	}
	return err
}

func checkSingle(texts []string) error {
	if slices.ContainsFunc(texts, func(text string) bool { return text != texts[0] }) {
		return errors.New("the setting accepts only one value")
	}
	return nil
}

func splitAtCommas(texts []string) (list []string, _ error) {
	for _, text := range texts {
		items, err := csv.NewReader(strings.NewReader(text)).Read()
		if err != nil {
			return nil, fmt.Errorf("%q: %w", text, err)
		}
		list = append(list, items...)
	}
	return list, nil
}
