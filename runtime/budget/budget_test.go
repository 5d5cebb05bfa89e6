package budget

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/runtime/waiting"
)

const mib = 1 << 20

// newBudgets returns budgets of 64 MiB, with two turns.
func newBudgets() *Budgets { return New(Config{Bytes: 64 * mib, Tasks: 4}, prometheus.NewRegistry()) }

func openTask(t *testing.T, all *Budgets, owner string) *Account {
	t.Helper()
	a, err := all.OpenTask(owner, 0, func(error) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// start runs f in a goroutine. The result reports whether f has returned, once all goroutines wait.
func start(f func()) (hasReturned func() bool) {
	var isDone atomic.Bool
	go func() {
		f()
		isDone.Store(true)
	}()
	return func() bool {
		synctest.Wait()
		return isDone.Load()
	}
}

func TestOnlyTheLargestAccountOfTheOwnerIsStopped(t *testing.T) {
	all := newBudgets()
	large, small, other := openTask(t, all, "eve"), openTask(t, all, "eve"), openTask(t, all, "shop")
	other.Add(Tasks, 60*mib)
	large.Add(Fetched, 40*mib)

	small.Add(Tasks, 30*mib)
	small.Add(Tasks, mib) // while the large one still holds its memory

	if err := large.Err(); err == nil || !strings.Contains(err.Error(), "user eve take 70 MiB") {
		t.Errorf("the large task: %v", err)
	}
	if err := errors.Join(small.Err(), other.Err()); err != nil {
		t.Error(err)
	}
	if large.TakeTurn(t.Context()) == nil {
		t.Error("a stopped task got a turn")
	}
}

func TestTaskIsRefusedUntilThereIsRoom(t *testing.T) {
	all := newBudgets()
	first := openTask(t, all, "eve")
	first.Add(Tasks, 60*mib)

	if _, err := all.OpenTask("eve", 5*mib, nil); err == nil || first.Err() != nil {
		t.Fatalf("the new task: %v; the first one: %v", err, first.Err())
	}

	first.Close()
	first.Add(Tasks, 60*mib)
	if len(all.usages()) != 0 {
		t.Errorf("left over: %v", all.usages())
	}
}

func TestPluginIsMeasuredAndStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var resident atomic.Int64
		stopped := make(chan error, 1)
		a := newBudgets().OpenPlugin("eve", func() int { return int(resident.Load()) }, func(err error) { stopped <- err })
		defer a.Close()

		resident.Store(65 * mib)

		select {
		case err := <-stopped:
			if !strings.Contains(err.Error(), "this plugin process took the most, 65 MiB") {
				t.Error(err)
			}
		case <-time.After(time.Second):
			t.Error("the plugin was not stopped")
		}
	})
}

func TestCachesOfTheTaskAboveItsShareAreEmptiedTogether(t *testing.T) {
	all := newBudgets()
	greedy, modest := openTask(t, all, "eve"), openTask(t, all, "eve")
	var emptied []string
	cacheOf := func(a *Account, name string) *Cache { return a.NewCache(func() { emptied = append(emptied, name) }) }
	first, second, third := cacheOf(greedy, "first"), cacheOf(greedy, "second"), cacheOf(modest, "third")
	first.Grow(5 * mib)
	second.Grow(4 * mib)

	third.Grow(mib)
	third.Grow(mib)
	second.Grow(mib)

	if used := all.usages()["eve"][Caches]; strings.Join(emptied, " ") != "first second" || used/mib != 3 {
		t.Errorf("emptied %v, and %d bytes are charged", emptied, used)
	}
}

func TestTurnsAreFewForEachOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newBudgets()
		take := func(a *Account) func() bool { return start(func() { _ = a.TakeTurn(t.Context()) }) }
		first, third := openTask(t, all, "eve"), openTask(t, all, "eve")
		if !take(first)() || !take(openTask(t, all, "eve"))() {
			t.Fatal("one of the first two tasks waits")
		}

		hasTurn := take(third)
		if hasTurn() || !take(openTask(t, all, "shop"))() {
			t.Fatal("eve's third task should wait, and shop's first one not")
		}

		first.EndTurn()
		if !hasTurn() {
			t.Error("the third task still waits")
		}
	})
}

func TestTasksWaitWhileTheirPartIsUsedUp(t *testing.T) {
	for use, wait := range map[Use]func(context.Context, *Account){
		Outgoing: func(ctx context.Context, a *Account) { _ = a.TakeTurn(ctx) },
		Fetched:  func(ctx context.Context, a *Account) { _ = a.ReserveFetch(ctx, mib) },
		Expected: func(ctx context.Context, a *Account) { _ = a.ReserveFetch(ctx, mib) },
	} {
		synctest.Test(t, func(t *testing.T) {
			all := newBudgets()
			holder, patient, leaving := openTask(t, all, "eve"), openTask(t, all, "eve"), openTask(t, all, "eve")
			holder.Add(use, 16*mib)
			ctx, leave := context.WithCancel(t.Context())

			hasGoneOn, hasLeft := start(func() { wait(t.Context(), patient) }), start(func() { wait(ctx, leaving) })
			if hasGoneOn() || !strings.Contains(patient.Waits(waiting.Reason{}).For, "max.memory.per.user is 64 MiB") {
				t.Errorf("use %d: the task waits for %q", use, patient.Waits(waiting.Reason{}).For)
			}

			if leave(); !hasLeft() {
				t.Errorf("use %d: a task waits after its context has ended", use)
			}
			if holder.Close(); !hasGoneOn() {
				t.Errorf("use %d: the task still waits", use)
			}
		})
	}
}

func TestMachineMemoryIsTheLowestLimit(t *testing.T) {
	for want, files := range map[int64]map[string]string{
		4096 * mib: {"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "max\n"},
		mib:        {"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/memory.max": "1048576\n"},
		2 * mib:    {"proc/self/cgroup": "5:cpu:/x\n4:memory:/x\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "2097152\n"},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:  4194304 kB\nMemFree: 1 kB\n")}}
		for name, content := range files {
			root[name] = &fstest.MapFile{Data: []byte(content)}
		}

		if got := machineMemory(root); got != want {
			t.Errorf("%v: %d, want %d", files, got, want)
		}
	}
}
