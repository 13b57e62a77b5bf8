package load

import (
	"bytes"
	"encoding"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"sync"
)

// decodePlain is a shortcut for kjson.UnmarshalStrict, which is several times slower. The target must be zero.
// It reports false, and leaves the target zero, if the text has an error, an unknown or repeated field, or a rare type.
// kjson then decodes the text, so all diagnostics come from kjson.
func decodePlain(text []byte, target reflect.Value) bool {
	end := decoderFor(target.Type())(text, skipSpace(text, 0), target)
	if end < 0 || skipSpace(text, end) < len(text) {
		target.SetZero()
		return false
	}
	return true
}

// plainDecoder decodes the JSON value at i into a zero value. It returns the index after the JSON value, or -1.
type plainDecoder func(b []byte, i int, into reflect.Value) int

var plainDecoders sync.Map // by reflect.Type

func decoderFor(t reflect.Type) plainDecoder {
	known, found := plainDecoders.Load(t)
	if !found {
		known, _ = plainDecoders.LoadOrStore(t, newDecoder(t))
	}
	decode, _ := known.(plainDecoder)
	return decode
}

// lazyDecoder postpones decoderFor, because most fields never occur and a type can contain itself.
func lazyDecoder(t reflect.Type) func() plainDecoder {
	return sync.OnceValue(func() plainDecoder { return decoderFor(t) })
}

func newDecoder(t reflect.Type) plainDecoder {
	decode := refuse
	switch kind := t.Kind(); {
	case reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()):
		return decodeCustom
	case decodesText(t):
		return refuse
	case kind == reflect.String:
		decode = decodeString
	case kind == reflect.Bool:
		decode = decodeBool
	case kind == reflect.Int32, kind == reflect.Int64:
		decode = decodeInt
	case kind == reflect.Pointer:
		decode = pointerDecoder(t)
	case kind == reflect.Slice:
		decode = sliceDecoder(t)
	case kind == reflect.Map && t.Key().Kind() == reflect.String && !decodesText(t.Key()):
		decode = mapDecoder(t)
	case kind == reflect.Struct:
		decode = structDecoder(t)
	}
	return func(b []byte, i int, into reflect.Value) int {
		if i == len(b) {
			return -1
		}
		if b[i] == 'n' && bytes.HasPrefix(b[i:], []byte("null")) {
			return i + len("null")
		}
		return decode(b, i, into)
	}
}

func decodesText(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func refuse([]byte, int, reflect.Value) int { return -1 }

func decodeCustom(b []byte, i int, into reflect.Value) int {
	end := jsonEnd(b, i)
	custom, _ := reflect.TypeAssert[json.Unmarshaler](into.Addr())
	if end < 0 || !json.Valid(b[i:end]) || custom.UnmarshalJSON(b[i:end]) != nil {
		return -1
	}
	return end
}

func decodeString(b []byte, i int, into reflect.Value) int {
	end := stringEnd(b, i)
	if b[i] != '"' || end < 0 {
		return -1
	}
	text, ok := unquote(b[i:end])
	if into.SetString(string(text)); !ok {
		return -1
	}
	return end
}

func decodeBool(b []byte, i int, into reflect.Value) int {
	word := strconv.FormatBool(b[i] == 't')
	if into.SetBool(b[i] == 't'); !bytes.HasPrefix(b[i:], []byte(word)) {
		return -1
	}
	return i + len(word)
}

// decodeInt accepts only the shortest spelling of a number.
func decodeInt(b []byte, i int, into reflect.Value) int {
	end := i + 1
	for end < len(b) && '0' <= b[end] && b[end] <= '9' {
		end++
	}
	n, err := strconv.ParseInt(string(b[i:end]), 10, into.Type().Bits())
	if into.SetInt(n); err != nil || !bytes.Equal(strconv.AppendInt(make([]byte, 0, 20), n, 10), b[i:end]) {
		return -1
	}
	return end
}

func pointerDecoder(t reflect.Type) plainDecoder {
	element := lazyDecoder(t.Elem())
	return func(b []byte, i int, into reflect.Value) int {
		into.Set(reflect.New(t.Elem()))
		return element()(b, i, into.Elem())
	}
}

func sliceDecoder(t reflect.Type) plainDecoder {
	element := lazyDecoder(t.Elem())
	return func(b []byte, i int, into reflect.Value) int {
		end := decodeMembers(b, i, '[', func(_ []byte, i int) int {
			n := into.Len()
			into.Grow(1)
			into.SetLen(n + 1)
			return element()(b, i, into.Index(n))
		})
		if into.IsNil() {
			into.Set(reflect.MakeSlice(t, 0, 0))
		}
		return end
	}
}

func mapDecoder(t reflect.Type) plainDecoder {
	element := lazyDecoder(t.Elem())
	return func(b []byte, i int, into reflect.Value) int {
		into.Set(reflect.MakeMap(t))
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		return decodeMembers(b, i, '{', func(name []byte, i int) int {
			key.SetString(string(name))
			value.SetZero()
			end, before := element()(b, i, value), into.Len()
			if into.SetMapIndex(key, value); into.Len() == before {
				return -1
			}
			return end
		})
	}
}

type plainField struct {
	index  []int
	bit    uint64 // identifies the field within its struct
	decode func() plainDecoder
}

func structDecoder(t reflect.Type) plainDecoder {
	byName := map[string]*plainField{}
	if !addPlainFields(byName, t, nil) {
		return refuse
	}
	return func(b []byte, i int, into reflect.Value) int {
		var seen uint64
		return decodeMembers(b, i, '{', func(name []byte, i int) int {
			field := byName[string(name)]
			if field == nil || seen&field.bit != 0 {
				return -1
			}
			seen |= field.bit
			return field.decode()(b, i, into.FieldByIndex(field.index))
		})
	}
}

// addPlainFields reports false for a struct that needs the finer rules of encoding/json, or that has more than 64 fields.
func addPlainFields(byName map[string]*plainField, t reflect.Type, parent []int) bool {
	for field := range t.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		index := append(parent[:len(parent):len(parent)], field.Index...)
		switch {
		case name == "" && field.Anonymous && field.Type.Kind() == reflect.Struct:
			if !addPlainFields(byName, field.Type, index) {
				return false
			}
		case name == "" || name == "-" || !field.IsExported() || strings.Contains(options, "string") || byName[name] != nil || len(byName) == 64:
			return false
		default:
			byName[name] = &plainField{index, 1 << len(byName), lazyDecoder(field.Type)}
		}
	}
	return true
}

// decodeMembers calls decode with the key and the index of each value in the object or array at i. It returns the index after it, or -1.
func decodeMembers(b []byte, i int, opener byte, decode func(key []byte, i int) int) int {
	closer := opener + 2
	if b[i] != opener {
		return -1
	}
	if next := skipSpace(b, i+1); next < len(b) && b[next] == closer {
		return next + 1
	}
	for {
		var key []byte
		if i = skipSpace(b, i+1); opener == '{' {
			key, i = memberKey(b, i)
		}
		if i >= 0 {
			i = decode(key, i)
		}
		if i < 0 {
			return -1
		}
		switch i = skipSpace(b, i); {
		case i < len(b) && b[i] == closer:
			return i + 1
		case i == len(b) || b[i] != ',':
			return -1
		}
	}
}
