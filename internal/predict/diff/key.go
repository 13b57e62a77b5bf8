package diff

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// changeKey is equal for changes that are told as one.
type changeKey [sha256.Size]byte

func keyOf(c *result.Change) changeKey {
	b := make([]byte, 0, 1024)
	add := func(s string) { b = append(append(b, s...), 0) }
	list := func(values []string) {
		for _, v := range values {
			add(v)
		}
		b = append(b, 1)
	}
	optional := func(s *string) {
		if s != nil {
			add("=" + *s)
		}
		b = append(b, 2)
	}
	number := func(n *int) {
		if n != nil {
			b = strconv.AppendInt(b, int64(*n), 10)
		}
		b = append(b, 3)
	}
	add(string(c.Kind))
	add(c.Type)
	add(c.Resource)
	optional(c.Part)
	add(c.To)
	optional(c.ToPart)
	add(c.Service)
	list(c.Fields)
	list(c.Inputs)
	for _, parts := range [][]result.Part{c.Before, c.After} {
		for i := range parts {
			p := &parts[i]
			if c.Type == "rds" && p.Digest != 0 { // it covers the other fields, and there can be thousands of virtual hosts
				b = binary.BigEndian.AppendUint64(b, uint64(p.Digest))
				continue
			}
			add(p.Name)
			optional(p.Match)
			list(p.Domains)
			list(p.To)
			add(p.Type)
			optional(p.Rule)
			number(p.Endpoints)
			number(p.Hosts)
			b = strconv.AppendUint(b, uint64(p.Digest), 16)
		}
		b = append(b, 4)
	}
	return sha256.Sum256(b)
}
