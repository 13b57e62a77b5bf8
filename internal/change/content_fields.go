package change

import (
	"bytes"
	"encoding/json"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/mesh-audit/mesh-audit/audit/fields"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// fieldCache compares Envoy messages. A change usually alters many messages in the same way, so the
// results are cached by the encoding of the fields that differ.
type fieldCache map[differingFields][]result.FieldChange

type differingFields struct {
	of      protoreflect.MessageType
	encoded [2]string
}

// compare lists the fields that differ between two messages of one type.
func (cache fieldCache) compare(before, after proto.Message) ([]result.FieldChange, error) {
	if before == nil || after == nil {
		return nil, nil
	}
	key, err := withoutEqualFields(before, after)
	if changes, known := cache[key]; known || err != nil {
		return changes, err
	}
	var decoded [2]any
	for i, encoded := range key.encoded {
		m := key.of.New().Interface()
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
	cache[key] = fieldChanges(decoded[0], decoded[1])
	return cache[key], nil
}

func fieldChanges(before, after any) []result.FieldChange {
	changes := fields.Changes("", before, after)
	for i := range changes {
		changes[i].Path = strings.TrimPrefix(changes[i].Path, ".")
	}
	return changes
}

// withoutEqualFields encodes only the fields that differ. They are much cheaper to convert to JSON.
func withoutEqualFields(before, after proto.Message) (key differingFields, err error) {
	var sides [2][]encodedField
	for i, m := range []proto.Message{before, after} {
		if sides[i], err = encodeFields(m); err != nil {
			return key, err
		}
	}
	for i, side := range sides {
		var rest strings.Builder
		for _, field := range side {
			if !field.isIn(sides[1-i]) {
				rest.Write(field.encoded)
			}
		}
		key.encoded[i] = rest.String()
	}
	key.of = before.ProtoReflect().Type()
	return key, nil
}

// encodedField is a field in the wire format, with all its elements if it is repeated.
type encodedField struct {
	number  protowire.Number
	encoded []byte
}

func (f encodedField) isIn(list []encodedField) bool {
	for _, other := range list {
		if other.number == f.number {
			return bytes.Equal(other.encoded, f.encoded)
		}
	}
	return false
}

func encodeFields(m proto.Message) (list []encodedField, err error) {
	rest, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	for err == nil && len(rest) > 0 {
		number, _, size := protowire.ConsumeField(rest)
		switch last := len(list) - 1; {
		case size < 0:
			return nil, protowire.ParseError(size)
		case last >= 0 && list[last].number == number: // the elements of a field are adjacent
			list[last].encoded = list[last].encoded[:len(list[last].encoded)+size]
		default:
			list = append(list, encodedField{number, rest[:size]})
		}
		rest = rest[size:]
	}
	return list, err
}
