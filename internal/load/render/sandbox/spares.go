package sandbox

import "sync"

// spareProcesses are the idle processes of closed pools.
type spareProcesses struct {
	mu     sync.Mutex
	byTask map[string][]*child // nil unless KeepProcesses is in effect
}

var spares spareProcesses

// KeepProcesses makes closed pools pass their processes to later pools, until stop is called.
// It is for tests that run many commands, because starting a process costs more than rendering a small input.
func KeepProcesses() (stop func()) {
	spares.replace(map[string][]*child{})
	return func() { spares.replace(nil) }
}

func (s *spareProcesses) replace(byTask map[string][]*child) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, children := range s.byTask {
		for _, c := range children {
			c.stop()
		}
	}
	s.byTask = byTask
}

// put reports whether it keeps the process.
func (s *spareProcesses) put(task string, c *child) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byTask == nil {
		return false
	}
	s.byTask[task] = append(s.byTask[task], c)
	return true
}

// take returns nil if the task has no spare process.
func (s *spareProcesses) take(task string) *child {
	s.mu.Lock()
	defer s.mu.Unlock()
	children := s.byTask[task]
	if len(children) == 0 {
		return nil
	}
	s.byTask[task] = children[1:]
	return children[0]
}
