// Package xdsfields lists the fields that differ between two Envoy messages.
package xdsfields

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/fields"
)

// Cache compares Envoy messages, with the result that fields.Changes has for their JSON. The conversion to JSON is expensive,
// so it follows the differences through the wire format and converts only the innermost fields. A change usually alters
// many messages in the same way, so it caches the results for those fields.
type Cache map[differingField][]result.FieldChange

type differingField struct {
	field   protoreflect.FieldDescriptor
	encoded [2]string
}

// Compare lists the fields that differ between two messages of one type.
func (cache Cache) Compare(before, after proto.Message) (changes []result.FieldChange, err error) {
	if before == nil || after == nil {
		return nil, nil
	}
	var encoded [2][]byte
	for i, m := range []proto.Message{before, after} {
		if encoded[i], err = (proto.MarshalOptions{Deterministic: true}).Marshal(m); err != nil {
			return nil, err
		}
	}
	return cache.appendMessage(nil, "", before.ProtoReflect().Descriptor(), encoded)
}

// CompareJSON lists the fields that differ between two values that were decoded from JSON.
func CompareJSON(before, after any) []result.FieldChange {
	changes := fields.Changes("", before, after)
	for i := range changes {
		changes[i].Path = strings.TrimPrefix(changes[i].Path, ".")
	}
	return changes
}

// appendMessage adds the differences between two encoded messages. prefix is empty or ends with a dot.
func (cache Cache) appendMessage(
	changes []result.FieldChange, prefix string, of protoreflect.MessageDescriptor, encoded [2][]byte,
) ([]result.FieldChange, error) {
	differing, err := differingFields(of, encoded)
	for i := 0; i < len(differing) && err == nil; i++ {
		changes, err = cache.appendField(changes, prefix, differing[i])
	}
	return changes, err
}

func (cache Cache) appendField(changes []result.FieldChange, prefix string, f *encodedField) (_ []result.FieldChange, err error) {
	pairs, ok := f.nestedMessages()
	if !ok {
		inner, err := cache.compareAsJSON(f)
		for _, c := range inner {
			c.Path = prefix + c.Path
			changes = append(changes, c)
		}
		return changes, err
	}
	for i := 0; i < len(pairs) && err == nil; i++ {
		changes, err = cache.appendMessage(changes, prefix+pairs[i].path+".", pairs[i].of, pairs[i].encoded)
	}
	return changes, err
}

func (cache Cache) compareAsJSON(f *encodedField) ([]result.FieldChange, error) {
	key := differingField{f.FieldDescriptor, [2]string{string(bytes.Join(f.records[0], nil)), string(bytes.Join(f.records[1], nil))}}
	if changes, known := cache[key]; known {
		return changes, nil
	}
	parent, err := protoregistry.GlobalTypes.FindMessageByName(f.ContainingMessage().FullName())
	if err != nil {
		return nil, err
	}
	var decoded [2]any
	for i, encoded := range key.encoded {
		m := parent.New().Interface()
		if err := proto.Unmarshal([]byte(encoded), m); err != nil {
			return nil, err
		}
		text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(m)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(text, &decoded[i]); err != nil {
			return nil, err
		}
	}
	cache[key] = CompareJSON(decoded[0], decoded[1])
	return cache[key], nil
}

// encodedField is a field of two messages in the wire format.
type encodedField struct {
	protoreflect.FieldDescriptor
	records [2][][]byte // with their tags; one for each element of a list of messages
}

// differingFields returns the known fields whose encodings differ, sorted by name.
func differingFields(of protoreflect.MessageDescriptor, encoded [2][]byte) (list []*encodedField, err error) {
	for side, rest := range encoded {
		for len(rest) > 0 {
			number, _, size := protowire.ConsumeField(rest)
			if size < 0 {
				return nil, protowire.ParseError(size)
			}
			if field := of.Fields().ByNumber(number); field != nil {
				i := slices.IndexFunc(list, func(f *encodedField) bool { return f.FieldDescriptor == field })
				if i < 0 {
					i, list = len(list), append(list, &encodedField{FieldDescriptor: field})
				}
				list[i].records[side] = append(list[i].records[side], rest[:size])
			}
			rest = rest[size:]
		}
	}
	list = slices.DeleteFunc(list, func(f *encodedField) bool { return slices.EqualFunc(f.records[0], f.records[1], bytes.Equal) })
	slices.SortFunc(list, func(a, b *encodedField) int { return cmp.Compare(a.Name(), b.Name()) })
	return list, nil
}

// messagePair is a nested message that both sides have at the same path.
type messagePair struct {
	path    string
	of      protoreflect.MessageDescriptor
	encoded [2][]byte
}

// nestedMessages returns the messages of a field that differ. It fails if the field has other values, or if an element was added,
// removed or moved.
func (f *encodedField) nestedMessages() (pairs []messagePair, ok bool) {
	before, after := f.records[0], f.records[1]
	if f.Kind() != protoreflect.MessageKind || f.IsMap() || len(before) != len(after) || !f.IsList() && len(before) > 1 {
		return nil, false
	}
	for i := range before {
		if bytes.Equal(before[i], after[i]) {
			continue
		}
		pair := messagePair{string(f.Name()), f.Message(), [2][]byte{valueOf(before[i]), valueOf(after[i])}}
		if f.IsList() {
			pair.path += "[" + strconv.Itoa(i) + "]"
		}
		if hasRecord(after, before[i]) || hasRecord(before, after[i]) || !pair.unpack() {
			return nil, false
		}
		pairs = append(pairs, pair)
	}
	return pairs, true
}

func hasRecord(records [][]byte, record []byte) bool {
	return slices.ContainsFunc(records, func(other []byte) bool { return bytes.Equal(other, record) })
}

// valueOf returns the content of a length-delimited record.
func valueOf(record []byte) []byte {
	_, _, tagSize := protowire.ConsumeTag(record)
	value, _ := protowire.ConsumeBytes(record[tagSize:])
	return value
}

// unpack replaces two Any messages of one type with their contents. It reports whether the messages are then JSON objects with
// a key for each field, which the well-known types are not.
func (p *messagePair) unpack() bool {
	if p.of.FullName() == "google.protobuf.Any" {
		var before, after anypb.Any
		if proto.Unmarshal(p.encoded[0], &before) != nil || proto.Unmarshal(p.encoded[1], &after) != nil {
			return false
		}
		content, err := protoregistry.GlobalTypes.FindMessageByURL(before.GetTypeUrl())
		if err != nil || before.GetTypeUrl() != after.GetTypeUrl() {
			return false
		}
		p.of, p.encoded = content.Descriptor(), [2][]byte{before.GetValue(), after.GetValue()}
	}
	return p.of.ParentFile().Package() != "google.protobuf"
}
