package pushlog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const maxExportDepth = 32

var (
	// istiodMessage matches a message about pushes, or any line in istiod's text or JSON format.
	istiodMessage = regexp.MustCompile(`Push debounce|Pushing Services|DS: PUSH|Z\t(info|warn|error|debug)\t|^\{"level":`)
	plainField    = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	printable     = regexp.MustCompile(`^[\w@. -]+$`)
)

// recordFinder counts, for the jq path of each array, the elements that contain a message of istiod.
type recordFinder struct {
	tokens  *json.Decoder
	records map[string]int
}

// jsonRecordPath returns the jq path of the records in the start of an export. That is the outermost array that separates the messages.
func jsonRecordPath(start []byte) string {
	f := recordFinder{json.NewDecoder(bytes.NewReader(start)), map[string]int{"": 0}}
	for {
		hasMessage, ok := f.value("", 0)
		if hasMessage {
			f.records[""]++
		}
		if !ok {
			break
		}
	}
	path := slices.MaxFunc(slices.Collect(maps.Keys(f.records)), func(a, b string) int {
		return cmp.Or(cmp.Compare(f.records[a], f.records[b]), cmp.Compare(len(b), len(a)), cmp.Compare(b, a))
	})
	if path == "" && bytes.HasPrefix(bytes.TrimSpace(start), []byte("[")) {
		path = "[]"
	}
	return "." + strings.TrimPrefix(path, ".")
}

// value reads one value. ok is false if the text ends in it.
func (f recordFinder) value(path string, depth int) (hasMessage, ok bool) {
	token, err := f.tokens.Token()
	ok = err == nil && depth < maxExportDepth
	isArray := token == json.Delim('[')
	if !isArray && token != json.Delim('{') {
		text, _ := token.(string)
		return istiodMessage.MatchString(text), ok
	}
	for ok && f.tokens.More() {
		child := path + "[]"
		if !isArray {
			child = path + f.fieldStep()
		}
		var found bool
		found, ok = f.value(child, depth+1)
		hasMessage = hasMessage || found
		if found && isArray {
			f.records[child]++
		}
	}
	if !ok {
		return hasMessage, false
	}
	_, err = f.tokens.Token() // the closing bracket
	return hasMessage, err == nil
}

// fieldStep reads the name of a field. The decoder repeats an error when it reads the value.
func (f recordFinder) fieldStep() string {
	token, _ := f.tokens.Token()
	name, _ := token.(string)
	switch {
	case plainField.MatchString(name):
		return "." + name
	case printable.MatchString(name):
		return `."` + name + `"`
	}
	return "[]?" // all fields, because this name is unsafe in a shell command
}
