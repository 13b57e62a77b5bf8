package sandbox

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
)

var testTask = Task[string, int]{Name: "test", Func: func(action *string) (int, error) {
	switch *action {
	case "hang":
		time.Sleep(time.Hour)
	case "allocate":
		untouched := make([]byte, maxMemory+1)
		time.Sleep(time.Hour)
		runtime.KeepAlive(untouched)
	case "panic":
		panic("index out of range")
	}
	return os.Getpid(), nil
}}

func init() { testTask.ServeIfChild() }

func TestChildIsReusedAndResponsesAreCached(t *testing.T) {
	pool := &Pool{}
	defer pool.Close()
	processes := map[int]bool{}
	for _, action := range []string{"a", "b", "a"} {
		pid, err := testTask.Run(t.Context(), pool, &action)
		if err != nil {
			t.Fatal(err)
		}
		processes[pid] = true
	}
	if len(processes) != 1 || processes[os.Getpid()] || pool.Runs(testTask.Name) != 2 {
		t.Errorf("got %d runs in processes %v, want 2 runs in one child", pool.Runs(testTask.Name), processes)
	}
}

func TestKeptProcessServesLaterPools(t *testing.T) {
	processOf := func(task Task[string, int]) int {
		pool := &Pool{}
		defer pool.Close()
		pid, err := task.Run(t.Context(), pool, new(""))
		if err != nil {
			t.Fatal(err)
		}
		return pid
	}
	local := testTask
	local.UsesEnvironment = true
	stop := KeepProcesses()
	firstLocal, secondLocal := processOf(local), processOf(local)
	first, second := processOf(testTask), processOf(testTask)
	stop()
	if last := processOf(testTask); first != second || last == first || firstLocal == secondLocal {
		t.Errorf("processes: %d and %d, then %d; with the environment: %d and %d", first, second, last, firstLocal, secondLocal)
	}
}

func TestPoolSurvivesFailures(t *testing.T) {
	pool := &Pool{timeout: 50 * time.Millisecond}
	defer pool.Close()
	run := func(action string) error {
		_, err := testTask.Run(t.Context(), pool, &action)
		return err
	}
	if err := run("hang"); !errors.Is(err, ErrTime) {
		t.Errorf("hang: %v", err)
	}
	pool.timeout = 0
	if err := run("allocate"); !errors.Is(err, ErrMemory) {
		t.Errorf("allocate: %v", err)
	}
	if err := run("panic"); err == nil || !strings.Contains(err.Error(), "index out of range") {
		t.Errorf("panic: %v", err)
	}
	if err := run("succeed"); err != nil {
		t.Error(err)
	}
}
