package render

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// isIstiodSource reports a document from which istioctl or Helm generates istiod's manifests.
func (d document) isIstiodSource() bool {
	return d.form == asIstiodValues || d.form == asManifest && d.id.Kind == "IstioOperator"
}

// verbatimKeys enclose the installation settings whose values appear unchanged in the generated manifests.
var verbatimKeys = []string{"meshConfig", "env", "revision", "tag"}

var (
	jsonKey     = regexp.MustCompile(`"[^"]*":`)
	settingWord = regexp.MustCompile(`[\w.-]+`)
)

// isRenderedInto reports whether istiod's manifests in the environment were generated again after an edit of their source:
// the change also edits them, and they have the new settings.
func (c *Change) isRenderedInto(e fileEdit) bool {
	rendered := c.editedIstiod()
	isMissing := func(word string) bool { return !bytes.Contains(rendered, []byte(word)) }
	for _, v := range effect.Unmatched(valuesInFile(e.after), valuesInFile(e.before), value.identity) {
		if !slices.ContainsFunc(v.Path, func(key string) bool { return slices.Contains(verbatimKeys, key) }) {
			continue
		}
		content, _ := json.Marshal(v.Content) // it was decoded from YAML
		words := settingWord.FindAllString(string(jsonKey.ReplaceAll(content, nil)), -1)
		if _, isSwitch := v.Content.(bool); isSwitch {
			words = v.Path[len(v.Path)-1:]
		}
		if v.Content != nil && slices.ContainsFunc(words, isMissing) {
			return false
		}
	}
	return len(rendered) > 0
}

// editedIstiod returns the text of the environment's changed files, if one of them has a new version of istiod's manifests.
func (c *Change) editedIstiod() []byte {
	if c.outside.istiod != nil || !c.HasIstiod {
		return c.outside.istiod
	}
	c.outside.istiod = []byte{}
	var all []byte
	isEdited := false
	for _, e := range c.edits() {
		if !IsManifestName(e.after.Base()) || !c.Head.analyzes(e.after) {
			continue
		}
		before, _ := e.before.Read() // loading reports an unreadable file
		after, _ := e.after.Read()
		all = append(all, after...)
		isEdited = isEdited || slices.ContainsFunc(source.Split("", after), func(doc source.Document) bool {
			return isRenderedIstiod(doc) && !slices.ContainsFunc(source.Split("", before), func(old source.Document) bool {
				return bytes.Equal(old.Text, doc.Text)
			})
		})
	}
	if isEdited {
		c.outside.istiod = all
	}
	return c.outside.istiod
}

func isRenderedIstiod(doc source.Document) bool {
	return doc.Kind == "Deployment" && weightOf(&doc) == weightControlPlane || doc.Kind == "ConfigMap" && istioConfigMap.Match(doc.Text)
}

var (
	loggingKeys = []string{"logging", "logAsJson", "logLevel", "componentLogLevel"}
	loggingFlag = regexp.MustCompile(`^--log_(output_level|stacktrace_level|caller|as_json)=`)
)

// withoutLogging returns a copy of a manifest of istiod, or of its source, without the log settings and without empty mappings.
func withoutLogging(content any) any {
	switch content := content.(type) {
	case map[string]any:
		rest := map[string]any{}
		for key, child := range content {
			child = withoutLogging(child)
			if fields, isMap := child.(map[string]any); !slices.Contains(loggingKeys, key) && (!isMap || len(fields) > 0) {
				rest[key] = child
			}
		}
		return rest
	case []any:
		var rest []any
		for _, item := range content {
			if text, _ := item.(string); !loggingFlag.MatchString(text) {
				rest = append(rest, withoutLogging(item))
			}
		}
		return rest
	}
	return content
}
