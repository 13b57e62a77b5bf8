// Package memo keeps the results of functions that depend only on a text.
// One command reads the same files for each revision, environment and trial, and scanning them is most of its work.
//
// A result is shared by all callers, so none may modify it. It should not refer to the text, which could then not be freed.
package memo

import (
	"crypto/sha256"
	"sync"
)

const (
	// maxBytes limits the total length of the texts whose results are kept. At the limit, all results are dropped.
	maxBytes = 64 << 20
	// entryBytes is added to the length of each text, for the memory of its entry.
	entryBytes = 512
)

// Key identifies the input of a function.
type Key struct {
	digest [sha256.Size]byte
	bytes  int
}

// KeyOf returns the key of a sequence of texts.
func KeyOf[Text string | []byte](texts ...Text) (key Key) {
	for _, text := range texts {
		digest := sha256.Sum256([]byte(text))
		key.digest = sha256.Sum256(append(digest[:], key.digest[:]...))
		key.bytes += len(text)
	}
	return key
}

// Table has the results of one function. The zero value is ready for concurrent use.
type Table[Out any] struct {
	_ byte // variables without a size can have the same address
}

type entryKey struct {
	table any
	Key
}

// store has the entries of all tables, so that one limit applies to the process.
var store struct {
	sync.Mutex
	entries map[entryKey]any // of func() Out
	bytes   int
}

// Get returns the result for a key. It calls compute unless that result is known.
func (t *Table[Out]) Get(key Key, compute func() Out) Out {
	store.Lock()
	result, isKnown := store.entries[entryKey{t, key}].(func() Out)
	if !isKnown {
		if store.entries == nil || store.bytes > maxBytes {
			store.entries = map[entryKey]any{}
			store.bytes = 0
		}
		result = sync.OnceValue(compute)
		store.entries[entryKey{t, key}] = result
		store.bytes += entryBytes + key.bytes
	}
	store.Unlock()
	return result()
}

// Func returns a function that calls compute once for each distinct text.
func Func[Text string | []byte, Out any](compute func(Text) Out) func(Text) Out {
	var table Table[Out]
	return func(text Text) Out { return table.Get(KeyOf(text), func() Out { return compute(text) }) }
}
