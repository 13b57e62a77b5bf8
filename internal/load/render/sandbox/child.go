package sandbox

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	taskVariable    = "MESH_AUDIT_RENDER_TASK" // set in a child process to the name of its task
	exitOutOfMemory = 77
)

type response[Out any] struct {
	Output Out
	Error  string
}

// ServeIfChild serves requests and exits if the process was started for this task. Calling it from init
// means that programs and tests that import a renderer need no setup in main.
func (t *Task[In, Out]) ServeIfChild() {
	if os.Getenv(taskVariable) != t.Name {
		return
	}
	debug.SetMemoryLimit(maxMemory * 3 / 4) // collects garbage before it counts against the limit
	debug.SetMaxStack(maxMemory / 4)
	requests, responses := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr
	for {
		var in In
		if requests.Decode(&in) != nil { // the parent has exited, possibly during a request
			os.Exit(0)
		}
		done := make(chan struct{})
		go watchMemory(done)
		go func() {
			defer close(done)
			if responses.Encode(t.respond(&in)) != nil {
				os.Exit(1)
			}
		}()
	}
}

func (t *Task[In, Out]) respond(in *In) (reply response[Out]) {
	defer func() {
		if cause := recover(); cause != nil {
			reply.Error = fmt.Sprintf("%s cannot process this input: %v", t.Name, cause)
		}
	}()
	out, err := t.Func(in)
	if err != nil {
		return response[Out]{Error: err.Error()}
	}
	return response[Out]{Output: out}
}

func watchMemory(done <-chan struct{}) {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	ticks := time.Tick(20 * time.Millisecond)
	for {
		select {
		case <-done:
			return
		case <-ticks:
		}
		metrics.Read(heap)
		if heap[0].Value.Uint64() > maxMemory {
			os.Exit(exitOutOfMemory)
		}
	}
}
