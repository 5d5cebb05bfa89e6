package java

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// pool starts JVMs, and shares them among the calls and units with the same settings. There is more than one only
// while the settings change.
type pool struct {
	options options

	mu      sync.Mutex
	current map[machineSettings]*machine
	users   map[*machine]int
}

var errUnused = errors.New("the connector's Java process was stopped")

// acquire returns a running JVM for a configuration. The caller releases it.
func (p *pool) acquire(cfg map[string]string) (*machine, error) {
	settings, err := p.options.settingsFor(cfg)
	if err != nil {
		return nil, err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current == nil {
		p.current, p.users = map[machineSettings]*machine{}, map[*machine]int{}
	}

	m := p.current[settings]
	if m == nil || m.ctx.Err() != nil {
		if m, err = startMachine(p.options, settings); err != nil {
			return nil, err
		}
		p.current[settings] = m
	}
	p.users[m]++
	return m, nil
}

// release ends a JVM if nobody else uses it.
func (p *pool) release(m *machine) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.users[m]--; p.users[m] == 0 {
		delete(p.users, m)
		m.kill(errUnused)
	}
}

// call makes a single call about a class.
func (p *pool) call(ctx context.Context, r request, result any) error {
	m, err := p.acquire(r.Config)
	if err != nil {
		return err
	}
	defer p.release(m)

	_, err = m.call(ctx, r, result)
	return err
}

// stopTimeout is how long a connector or task may take to stop. Package serve waits 10 seconds for a task.
const stopTimeout = 8 * time.Second

// unit is a connector or a task that runs in a JVM.
type unit struct {
	pool    *pool
	machine *machine
	id      int
	kind    string // connector, source or sink
}

// start starts a connector or a task with a request that has its kind and its configuration. If it returns no error, the caller
// stops the unit. handle gets its events, and must not call it.
func (p *pool) start(ctx context.Context, r request, result any, handle func(event)) (*unit, error) {
	m, err := p.acquire(r.Config)
	if err != nil {
		return nil, err
	}

	u := &unit{pool: p, machine: m, id: m.addUnit(handle), kind: r.Kind}
	r.Call = "start"
	if _, err := u.call(ctx, r, result); err != nil {
		_ = u.stop() // half of a start may have left threads behind, and the first error matters
		return nil, err
	}
	return u, nil
}

func (u *unit) call(ctx context.Context, r request, result any) (rows []byte, err error) {
	r.Unit = u.id
	return u.machine.call(ctx, r, result)
}

// stop stops the unit. If that takes too long, it kills the JVM (I2).
func (u *unit) stop() error {
	defer u.pool.release(u.machine)
	defer u.machine.removeUnit(u.id)
	if u.machine.ctx.Err() != nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	_, err := u.call(ctx, request{Call: "stop"}, nil)
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}

	what := "a task of the connector"
	if u.kind == "connector" {
		what = "the connector"
	}
	err = fmt.Errorf("%s did not stop within %v, so its Java process was killed; it was at %s", what, stopTimeout, u.stack())
	u.machine.kill(err)
	return err
}

// stack returns where the unit's thread is.
func (u *unit) stack() string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()

	result := struct{ Stack string }{"an unknown place"}
	_, _ = u.call(ctx, request{Call: "stack"}, &result)
	return result.Stack
}
