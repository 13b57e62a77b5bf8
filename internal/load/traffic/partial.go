package traffic

import "github.com/mesh-audit/mesh-audit/audit/result"

// Partial returns the problems that a data source reported with its own response, such as an unreachable shard.
func (s *Seen) Partial() []result.Warning { return s.partial }
