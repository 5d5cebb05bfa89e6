package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// lagBench is a running pipeline from PostgreSQL into PostgreSQL, with a large table and a small busy one.
type lagBench struct {
	from, to string // URLs
	client   *api.Client
	beats    int // the highest id in the small table
}

// lagSection measures the lag of a small table while a large one is loaded, and while that is resynced. It then adds a column
// with a constant default to the large table.
func lagSection(rows, _ int) error {
	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()
	if err := createPostgresTable(from, rows); err != nil {
		return err
	}

	b := &lagBench{from: from.URL("postgres"), to: to.URL("postgres")}
	if err := execOn(b.from, "create table shop.beats (id int primary key)"); err != nil {
		return err
	}
	stop, err := b.start()
	if err != nil {
		return err
	}
	defer stop()

	fmt.Printf("\nthe lag of a table with 100 inserts a second, beside %d rows from PostgreSQL into PostgreSQL\n", rows)
	if err := b.measureLag("during the load", func(context.Context) error { return nil }); err != nil {
		return err
	}
	err = b.measureLag("during a resync", func(ctx context.Context) error {
		_, err := b.client.ResyncPipeline(ctx, "postgres", api.PipelineRequest{Tables: []string{"orders"}})
		return errors.Join(err, b.awaitState(ctx, api.TableResyncing))
	})
	if err != nil {
		return err
	}
	return b.addColumn(rows)
}

// start starts penstock sync, and waits until the small table exists in the target.
func (b *lagBench) start() (stop func(), err error) {
	run, err := newSyncRun()
	if err != nil {
		return nil, err
	}
	rest, broker := fmt.Sprint("127.0.0.1:", testenv.FreePort()), fmt.Sprint("127.0.0.1:", testenv.FreePort())
	command := run.command("sync", b.from, b.to, "--rest-listen", rest, "--broker-listen", broker)
	if err := command.Start(); err != nil {
		return nil, err
	}
	stop = func() {
		_ = command.Process.Signal(syscall.SIGTERM)
		_ = command.Wait()
		_ = run.remove("postgres")
	}

	b.client = &api.Client{Base: "http://" + rest, HTTP: http.DefaultClient}
	if err := awaitNumber(b.to, "select count(*) from shop.beats", 0); err != nil {
		stop()
		return nil, err
	}
	return stop, nil
}

func awaitNumber(url, query string, want int) (err error) {
	for deadline := time.Now().Add(10 * time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		var n int
		if n, err = queryNumber(url, query); err == nil && n == want {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("%s does not give %d", query, want), err)
}

func (b *lagBench) awaitState(ctx context.Context, state string) error {
	for wait.Sleep(ctx, 200*time.Millisecond) {
		status, err := b.client.PipelineStatus(ctx, "postgres")
		if err != nil || status.State == state {
			return err
		}
	}
	return ctx.Err()
}

// measureLag inserts a row each 10 ms, from before a load begins until a second after it has ended. It prints how long after its
// planned time each row was in the target.
func (b *lagBench) measureLag(title string, beginLoad func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	m := &lagMeter{first: b.beats + 1, began: time.Now()}

	loading, endLoad := context.WithCancel(ctx)
	defer endLoad()
	group.Go(func() error { return m.insert(ctx, loading.Done(), b.from) })
	group.Go(func() error { return m.watch(ctx, b.to) })
	group.Go(func() error {
		defer endLoad()
		defer time.Sleep(time.Second)
		return errors.Join(beginLoad(ctx), b.awaitState(ctx, api.TableStreaming))
	})
	if err := group.Wait(); err != nil {
		return err
	}

	b.beats += len(m.lags)
	slices.Sort(m.lags)
	millis := func(percent int) int64 { return m.lags[(len(m.lags)-1)*percent/100].Milliseconds() }
	fmt.Printf("  %-28s %6.1f s   p50 %5d ms   p99 %5d ms   at most %5d ms\n", title, time.Since(m.began).Seconds()-1,
		millis(50), millis(99), millis(100))
	return nil
}

const beatInterval = 10 * time.Millisecond

type lagMeter struct {
	first int
	began time.Time
	lags  []time.Duration

	mu    sync.Mutex
	total int // 0 until the last row is inserted
}

func (m *lagMeter) insert(ctx context.Context, ended <-chan struct{}, url string) error {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()

	count := 0
	for ; !wait.IsClosed(ended) || count == 0; count++ {
		time.Sleep(time.Until(m.began.Add(time.Duration(count) * beatInterval)))
		if _, err := conn.Exec(ctx, "insert into shop.beats values ($1)", m.first+count); err != nil {
			return err
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.total = count
	return nil
}

func (m *lagMeter) watch(ctx context.Context, url string) error {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()

	for wait.Sleep(ctx, beatInterval) {
		var highest int
		if err := conn.QueryRow(ctx, "select coalesce(max(id), 0) from shop.beats").Scan(&highest); err != nil {
			return err
		}
		for elapsed := time.Since(m.began); m.first+len(m.lags) <= highest; {
			m.lags = append(m.lags, elapsed-time.Duration(len(m.lags))*beatInterval)
		}

		m.mu.Lock()
		total := m.total
		m.mu.Unlock()
		if total > 0 && len(m.lags) >= total {
			return nil
		}
	}
	return ctx.Err()
}

// addColumn prints how long a new column with a constant default takes to reach the rows of the target. PostgreSQL's log says
// nothing about a definition before the table's next change, so one row is updated.
func (b *lagBench) addColumn(rows int) error {
	began := time.Now()
	err := execOn(b.from, "alter table shop.orders add plan varchar(10) not null default 'free'; "+
		"update shop.orders set quantity = 0 where id = 1")
	if err == nil {
		err = awaitNumber(b.to, fmt.Sprintf("select count(*) from shop.orders where id = %d and plan = 'free'", rows), 1)
	}
	if err == nil {
		fmt.Printf("  %-28s %6.1f s\n", "a new column with a default", time.Since(began).Seconds())
	}
	return err
}
