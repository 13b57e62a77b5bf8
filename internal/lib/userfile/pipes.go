package userfile

import "sync"

// pipes is global, because a pipe is a resource of the process.
var pipes struct {
	sync.Mutex
	holders  int
	contents map[string]func() ([]byte, error) // by name; nil without holders
}

// RetainPipes makes every read of a named pipe, such as <(command), return the same data until release is called.
func RetainPipes() (release func()) {
	pipes.Lock()
	defer pipes.Unlock()
	pipes.holders++
	if pipes.holders == 1 {
		pipes.contents = map[string]func() ([]byte, error){}
	}
	return sync.OnceFunc(func() {
		pipes.Lock()
		defer pipes.Unlock()
		pipes.holders--
		if pipes.holders == 0 {
			pipes.contents = nil
		}
	})
}

// pipeReader returns a function that reads a pipe. Callers must not modify the data.
func pipeReader(name string, limit Limit) func() ([]byte, error) {
	pipes.Lock()
	defer pipes.Unlock()
	read := pipes.contents[name]
	if read == nil {
		read = sync.OnceValues(func() ([]byte, error) { return readDisk(name, 0, min(limit, streamLimit)) })
	}
	if pipes.contents != nil {
		pipes.contents[name] = read
	}
	return read
}
