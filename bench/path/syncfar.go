package main

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/tidwall/gjson"
	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/delayproxy"
	"github.com/penstockio/penstock/internal/wait"
)

var (
	farTables    = flag.Int("tables", 100, "how many tables of 100 rows the section sync-far has")
	farVerifies  = flag.Bool("verify", true, "whether the section sync-far also measures verify and the cutover")
	farSteps     = flag.String("far-steps", "", "a regular expression for the steps of sync-far besides the first load")
	farRoundTrip = flag.Duration("round-trip", 20*time.Millisecond, "how far away a server is in the section sync-far")
)

// farRoute is a pipeline of the section sync-far.
type farRoute struct {
	from, to string // kinds of servers
	far      string // source, target or none
	flags    []string
}

var farRoutes = []farRoute{
	{"postgres", "postgres", "none", nil},
	{"postgres", "postgres", "target", nil},
	{"postgres", "postgres", "source", nil},
	{"postgres", "postgres", "target", []string{"--consistency", "transactional"}},
	{"postgres", "postgres", "none", []string{"--schema", "full"}},
	{"postgres", "postgres", "target", []string{"--schema", "full"}},
	{"postgres", "postgres", "source", []string{"--schema", "full"}},
	{"postgres", "mysql", "target", nil},
	{"postgres", "mysql", "target", []string{"--consistency", "transactional"}},
	{"mysql", "postgres", "source", nil},
	{"postgres", "elasticsearch", "target", nil},
	{"postgres", "iceberg", "none", nil},
	{"postgres", "iceberg", "target", nil},
}

// farSystem is an empty database. The benchmark itself always reaches it directly.
type farSystem struct {
	url     string
	address string  // within url
	db      *sql.DB // nil unless it speaks SQL
	stop    func()

	read func(table int) (int64, error)  // returns the value of a table's first row; nil in a lake
	dump func(from, to string) *exec.Cmd // nil unless it is PostgreSQL
}

func startFarSystem(kind string) (s farSystem, err error) {
	s.read = func(table int) (n int64, _ error) {
		err := s.db.QueryRow(fmt.Sprintf("select n from shop.t%d where id = 1", table)).Scan(&n)
		return n, err
	}

	switch kind {
	case "postgres":
		server, err := startPostgres()
		if err != nil {
			return s, err
		}
		s.url, s.address, s.stop = server.URL("postgres"), server.Addr(), server.Stop
		s.dump = func(from, to string) *exec.Cmd {
			const script = `"$0" "$1" | "$2" -q -v ON_ERROR_STOP=1 "$3"`
			return exec.Command("bash", "-o", "pipefail", "-c", script, server.Program("pg_dump"), from, server.Program("psql"), to)
		}
		s.db, err = sql.Open("pgx", s.url+"?default_query_exec_mode=simple_protocol")
		return s, err

	case "mysql":
		server, err := testenv.StartMySQL(testenv.FullSizeMySQL...)
		if err != nil {
			return s, err
		}
		s.url, s.address, s.stop = mysqlSource(server, "shop", 0).url, fmt.Sprint("127.0.0.1:", server.Port), server.Stop
		s.db, err = sql.Open("mysql", "root@tcp("+s.address+")/?multiStatements=true")
		return s, cmp.Or(err, server.Exec("create database shop"))

	case "elasticsearch":
		server, err := testenv.StartElasticsearch("")
		if err != nil {
			return s, err
		}
		s.url, s.address, s.stop = "elasticsearch+"+server.URL, strings.TrimPrefix(server.URL, "http://"), server.Stop
		s.read = func(table int) (int64, error) {
			_, body, err := server.Do("GET", fmt.Sprintf("/t%d/_source/1", table), "")
			return gjson.GetBytes(body, "n").Int(), err
		}
		return s, nil
	}

	store, err := testenv.NewMinIO("lake")
	if err != nil {
		return s, err
	}
	lake := fmt.Sprintf("iceberg+s3://%s:%s@lake/shop?endpoint=%s", store.AccessKey, store.SecretKey, store.URL)
	return farSystem{url: lake, address: strings.TrimPrefix(store.URL, "http://"), stop: store.Remove}, nil
}

// moveAway puts a proxy before the system's URL.
func (s *farSystem) moveAway() error {
	proxy, err := delayproxy.Start(int(netip.MustParseAddrPort(s.address).Port()), *farRoundTrip)
	if err == nil {
		s.url = strings.Replace(s.url, s.address, fmt.Sprint("127.0.0.1:", proxy.Port()), 1)
	}
	return err
}

// farBench measures one route.
type farBench struct {
	farRoute
	syncRun
	source, target farSystem
}

func farSection(_, _ int) (err error) {
	for _, route := range farRoutes {
		if title := fmt.Sprintf("%s into %s, far: %s %v", route.from, route.to, route.far, route.flags); isWanted(title) {
			fmt.Printf("\n%d tables from %s, round trip %v\n", *farTables, title, *farRoundTrip)
			err = errors.Join(err, (&farBench{farRoute: route}).measure())
		}
	}
	return err
}

func (b *farBench) measure() (err error) {
	if b.syncRun, err = newSyncRunWith(b.from, b.to, "jdbc"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if b.source, err = startFarSystem(b.from); err != nil {
		return err
	}
	defer b.source.stop()
	if b.target, err = startFarSystem(b.to); err != nil {
		return err
	}
	defer b.target.stop()

	if far := map[string]*farSystem{"source": &b.source, "target": &b.target}[b.far]; far != nil {
		err = far.moveAway()
	}
	if err == nil {
		err = b.createTables()
	}

	for _, step := range []struct {
		name    string
		applies bool
		run     func(name string) error
	}{
		{"pg_dump | psql", b.source.dump != nil && b.target.dump != nil, b.measureDump},
		{"copy", b.to == "postgres" && !slices.Contains(b.flags, "transactional"), b.measureCopy},
		{firstLoad, true, b.timed("sync", "--once")},
		{"a run with nothing to do", true, b.timed("sync", "--once")},
		{"a start, and 200 updates a table", true, b.measureBacklog},
		{"the median lag", b.target.read != nil, b.measureLag},
		{"verify", *farVerifies, b.timed("verify")},
		{"the cutover", *farVerifies && slices.Contains(b.flags, "full"), b.timed("cutover", "--allow-missing")},
	} {
		isChosen, _ := regexp.MatchString(*farSteps, step.name) // a wrong expression matches nothing
		if err == nil && step.applies && (isChosen || step.name == firstLoad) {
			err = step.run(step.name)
		}
	}
	return err
}

// firstLoad is the step that the later ones need.
const firstLoad = "the first load"

func (b *farBench) inEachTable(statements string) (err error) {
	for i := 0; i < *farTables && err == nil; i++ {
		_, err = b.source.db.Exec(strings.ReplaceAll(statements, "#", fmt.Sprint("shop.t", i)))
	}
	return err
}

func (b *farBench) createTables() error {
	return b.inEachTable(`create schema if not exists shop; create table # (id int primary key, n bigint, note varchar(40));
		insert into # with recursive s (i) as (select 1 union all select i + 1 from s where i < 100) select i, 0, concat('note ', i) from s`)
}

func printSeconds(name string, command *exec.Cmd) error {
	c, _, err := measureCommand(command, "")
	if err == nil {
		fmt.Printf("  %-36s %6.1f s %5.0f MB\n", name, c.seconds, c.togetherMB)
	}
	return err
}

func (b *farBench) commandFor(args ...string) *exec.Cmd {
	return b.command(slices.Concat(args, []string{b.source.url, b.target.url}, b.flags)...)
}

func (b *farBench) timed(args ...string) func(string) error {
	return func(name string) error { return printSeconds(name, b.commandFor(args...)) }
}

func (b *farBench) measureDump(name string) error {
	return b.measureOneOff(name, b.source.dump(b.source.url, b.target.url))
}

func (b *farBench) measureCopy(name string) error {
	return b.measureOneOff(name, exec.Command(b.program, append([]string{"copy", b.source.url, b.target.url}, b.flags...)...))
}

// measureOneOff times a command that copies the tables into PostgreSQL, and drops them there.
func (b *farBench) measureOneOff(name string, command *exec.Cmd) error {
	if err := printSeconds(name, command); err != nil {
		return err
	}
	for table := range *farTables {
		if _, err := b.target.read(table); err != nil {
			return err
		}
	}

	_, err := b.target.db.Exec("drop schema shop cascade")
	return err
}

func (b *farBench) measureBacklog(name string) error {
	if err := b.inEachTable("update # set n = n + 1; update # set n = n + 1"); err != nil {
		return err
	}
	return printSeconds(name, b.commandFor("sync", "--once"))
}

// measureLag updates random tables 200 times a second. Meanwhile it times updates of one random table after another, from their commits
// until the target shows them.
func (b *farBench) measureLag(name string) error {
	const warmUp, length = 3, 8 * time.Second
	running := b.commandFor("sync")
	if err := running.Start(); err != nil {
		return err
	}
	defer func() { _, _ = running.Process.Signal(os.Interrupt), running.Wait() }()

	ctx, stop := context.WithTimeout(context.Background(), 5*time.Minute)
	var writing errgroup.Group
	writing.Go(func() (err error) {
		for ticks := time.Tick(5 * time.Millisecond); ctx.Err() == nil && err == nil; <-ticks {
			_, err = b.source.db.Exec(fmt.Sprintf("update shop.t%d set n = n + 1 where id = %d", rand.IntN(*farTables), 2+rand.IntN(99)))
		}
		return err
	})

	var lags []float64
	var err error
	for began := time.Now(); err == nil && (len(lags) < 3*warmUp || time.Since(began) < length); {
		var lag time.Duration
		lag, err = b.timeUpdate(ctx, rand.IntN(*farTables))
		if lags = append(lags, lag.Seconds()); len(lags) == warmUp {
			began = time.Now()
		}
		time.Sleep(rand.N(min(lag, time.Second) + 1)) // so that the next update does not always follow a commit of the target
	}
	stop()

	if err = errors.Join(err, writing.Wait()); err == nil {
		fmt.Printf("  %-36s %6.2f s, at most %.2f s, of %d\n",
			name, stats.Median(lags[warmUp:]), slices.Max(lags[warmUp:]), len(lags)-warmUp)
	}
	return err
}

func (b *farBench) timeUpdate(ctx context.Context, table int) (time.Duration, error) {
	want := time.Now().UnixMilli()
	_, err := b.source.db.Exec(fmt.Sprintf("update shop.t%d set n = %d where id = 1", table, want))

	began := time.Now()
	for got := int64(0); err == nil && got != want && wait.Sleep(ctx, 5*time.Millisecond); {
		got, err = b.target.read(table)
	}
	return time.Since(began), cmp.Or(err, ctx.Err())
}
