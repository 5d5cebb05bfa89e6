package main

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/bench/lakeproxy"
	"github.com/penstockio/penstock/internal/test/testenv"
)

var (
	stateSteps = flag.String("state-steps", "runs,loads,standby", "what the section sync-state measures")
	stateRuns  = flag.Int("runs", 200, "how many short runs the section sync-state makes")
)

const (
	stateBucket = "state"
	stateTables = 200

	// stateKey seals the password of the target.
	stateKey = "PENSTOCK_SECRETS_KEY=MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
)

// stateBench has the servers of the section sync-state.
type stateBench struct {
	program string
	servers cleanups
	store   *testenv.MinIO
	proxy   *lakeproxy.Proxy // only the state passes it
	copies  *testenv.Postgres
}

// stateSection compares pipelines from MySQL whose state is in a bucket with those that have a local data directory.
func stateSection(rows, rounds int) error {
	stopAllOnSignal()
	b := &stateBench{}
	testenv.OnStop(b.servers.run)
	defer b.servers.run()
	if err := b.start("iceberg", "jdbc"); err != nil {
		return err
	}

	steps := map[string]func(rows, rounds int) error{
		"runs":    b.shortRuns,
		"loads":   b.loadsAndBacklogs,
		"standby": b.billAndStandby,
	}
	for name := range strings.SplitSeq(*stateSteps, ",") {
		if steps[name] == nil {
			return fmt.Errorf("-state-steps has %q, but the steps are runs, loads and standby", name)
		}
		if err := steps[name](rows, rounds); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (b *stateBench) start(plugins ...string) error {
	bin, err := programs(append(plugins, "mysql")...)
	if err != nil {
		return err
	}
	b.program = filepath.Join(bin, "penstock")

	if b.store, err = testenv.NewMemoryMinIO(stateBucket); err != nil {
		return err
	}
	b.servers.add(b.store.Remove)
	if b.proxy, err = startDelayingProxy(b.store.URL, nil, &b.servers); err != nil {
		return err
	}

	if b.copies, err = startPostgres(); err == nil {
		b.servers.add(b.copies.Stop)
	}
	return err
}

// statePipeline is a pipeline with its state in a folder, or below a prefix of the bucket.
type statePipeline struct {
	bench          *stateBench
	dir            string
	source, target string
	prefix         string // empty: the state is local
	endpoint       string
}

// newPipeline returns a pipeline into "iceberg", in a local folder, or into "postgres".
func (b *stateBench) newPipeline(from source, into string, isInBucket bool) (p *statePipeline, err error) {
	p = &statePipeline{bench: b, dir: testenv.TempDir("psstate"), source: from.url, endpoint: b.proxy.URL}
	b.servers.add(p.remove)
	name := fmt.Sprint("p", rand.Uint32())
	if isInBucket {
		p.prefix = name
	}

	p.target = "iceberg://" + filepath.Join(p.dir, "lake")
	if into == "postgres" {
		p.target, err = emptyDatabase(b.copies, name)
	}
	return p, err
}

func (p *statePipeline) remove() { os.RemoveAll(p.dir) }

// command returns penstock sync. With its state in the bucket, it has none of the files of earlier runs.
func (p *statePipeline) command(args ...string) *exec.Cmd {
	dataDir, disk := filepath.Join(p.dir, "data"), p.dir
	variables := []string{"AWS_ACCESS_KEY_ID=" + p.bench.store.AccessKey, "AWS_SECRET_ACCESS_KEY=" + p.bench.store.SecretKey}
	if p.prefix != "" {
		dataDir = fmt.Sprintf("s3://%s/%s?region=us-east-1&endpoint=%s", stateBucket, p.prefix, p.endpoint)
		disk, variables = filepath.Join(p.dir, fmt.Sprint(rand.Uint32())), append(variables, stateKey)
	}

	command := exec.Command(p.bench.program, slices.Concat([]string{"sync", p.source, p.target, "--data-dir", dataDir}, args)...)
	command.Env = slices.Concat(os.Environ(), variables, []string{"XDG_CACHE_HOME=" + disk})
	return command
}

func (p *statePipeline) once() (cost, error) {
	c, _, err := measureCommand(p.command("--once"), "")
	return c, err
}

// checkSum returns an error unless the quantities of a table have a sum in the target.
func (p *statePipeline) checkSum(table string, want int) error {
	got, err := p.sum(table)
	if err == nil && got != want {
		err = fmt.Errorf("the quantities of %s add up to %d instead of %d", table, got, want)
	}
	return err
}

func (p *statePipeline) sum(table string) (sum int, _ error) {
	folder, isLake := strings.CutPrefix(p.target, "iceberg://")
	if !isLake {
		return queryNumber(p.target, "select sum(quantity)::bigint from "+table)
	}

	path := filepath.Join(folder, strings.Replace(table, ".", "/", 1))
	result, err := testenv.DuckDB("SELECT sum(quantity) FROM iceberg_scan('" + path + "')")
	if err == nil {
		_, err = fmt.Sscan(result.Rows[0][0], &sum)
	}
	return sum, err
}

// firstQuantities returns the sum of the quantities that createTable writes.
func firstQuantities(rows int) (sum int) {
	for i := 1; i <= rows; i++ {
		sum += i % 100
	}
	return sum
}

// describeSize returns the objects and bytes of the state in the bucket.
func (p *statePipeline) describeSize() (string, error) {
	objects, err := listObjects(p.bench.store, stateBucket, p.prefix+"/")
	var bytes int64
	for _, object := range objects {
		bytes += object.Size
	}
	return fmt.Sprintf("%d objects, %.1f MB", len(objects), float64(bytes)/1e6), err
}

// shortRuns times runs with many tables, when the state is new and after many runs. Those runs have no delay.
func (b *stateBench) shortRuns(_, rounds int) error {
	mysql, from, err := startMySQLWithTables(stateTables * tableRows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	remote, remoteErr := b.newPipeline(from, "iceberg", true)
	local, localErr := b.newPipeline(from, "iceberg", false)
	if err := errors.Join(remoteErr, localErr); err != nil {
		return err
	}
	both := []*statePipeline{remote, local}

	fmt.Printf("\n%d tables from MySQL into Iceberg, median and range of %d rounds (target: 5 s more in a bucket)\n",
		stateTables, rounds)
	if err := timeShortRuns(mysql, both, rounds); err != nil {
		return err
	}

	remote.endpoint = b.store.URL
	for run := 1; run <= *stateRuns; run++ {
		update := fmt.Sprintf("update many.t%d set customer = customer + 1 where id = 1", run%stateTables)
		if err := mysql.Exec(update); err != nil {
			return err
		}
		if _, err := remote.once(); err != nil {
			return err
		}
		if run%10 == 0 || run == *stateRuns {
			size, err := remote.describeSize()
			if err != nil {
				return err
			}
			fmt.Printf("  after %d more runs with one change: %s (target: 50 objects, 20 MB)\n", run, size)
		}
	}
	remote.endpoint = b.proxy.URL

	if err := timeShortRuns(mysql, both, rounds); err != nil {
		return err
	}
	return remote.checkSum("many.t0", firstQuantities(tableRows)+2*rounds*tableRows)
}

// timeShortRuns lets two pipelines catch up, and prints the times of their runs without changes and with 1,000.
func timeShortRuns(mysql *testenv.MySQL, both []*statePipeline, rounds int) error {
	var updates []string
	for i := range 1000 / tableRows {
		updates = append(updates, fmt.Sprintf("update many.t%d set quantity = quantity + 1", i))
	}
	for _, p := range both {
		if _, err := p.once(); err != nil {
			return err
		}
	}

	for _, work := range []struct {
		name       string
		statements []string
	}{{"nothing to do", []string{"select 1"}}, {"1,000 changes", updates}} {
		costs := make([][]cost, len(both))
		for range rounds {
			if err := mysql.Exec(work.statements...); err != nil {
				return err
			}
			for i, p := range both {
				c, err := p.once()
				if err != nil {
					return err
				}
				costs[i] = append(costs[i], c)
			}
		}
		fmt.Printf("  %s: in a bucket %s; local %s\n", work.name, describeRuns(costs[0]), describeRuns(costs[1]))
	}
	return nil
}

// loadsAndBacklogs compares the rates of a first load, and of a backlog that updates up to a million rows once each.
func (b *stateBench) loadsAndBacklogs(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	from, quantities := mysqlSource(mysql, "shop", rows), firstQuantities(rows)
	for _, into := range []string{"iceberg", "postgres"} {
		var remote, local *statePipeline
		r := race{
			title: fmt.Sprintf("a load of %d rows from MySQL into %s (target: 0.7)", rows, into),
			count: rows,
			unit:  "row",
			ours:  []arm{{"in a bucket", func() (cost, error) { return remote.once() }}},
			peers: []arm{{"local", func() (cost, error) { return local.once() }}},
		}
		r.prepare = func() (err error) {
			if remote, err = b.newPipeline(from, into, true); err == nil {
				local, err = b.newPipeline(from, into, false)
			}
			return err
		}
		if err := r.run(rounds); err != nil {
			return err
		}

		r.count = min(rows, 1_000_000)
		r.title = fmt.Sprintf("a backlog of %d updates from MySQL into %s (target: 0.7)", r.count, into)
		r.prepare = func() error {
			var updates []string
			for numbers := range slices.Chunk(rand.Perm(r.count), 1000) {
				updates = append(updates, updateOrders(numbers))
			}
			quantities += r.count
			return mysql.Exec(updates...)
		}
		if err := r.run(rounds); err != nil {
			return err
		}
		if err := errors.Join(remote.checkSum("shop.orders", quantities), local.checkSum("shop.orders", quantities)); err != nil {
			return err
		}
	}
	return nil
}

// billAndStandby counts the requests of a running pipeline and of its standby. Then it kills the first of the two.
func (b *stateBench) billAndStandby(int, int) error {
	mysql, err := startMySQLWithOrders(tableRows)
	if err != nil {
		return err
	}
	defer mysql.Stop()
	p, err := b.newPipeline(mysqlSource(mysql, "shop", tableRows), "postgres", true)
	if err != nil {
		return err
	}

	quantities := firstQuantities(tableRows)
	change := func() error {
		quantities++
		return mysql.Exec(updateOrders([]int{quantities % tableRows}))
	}
	first, err := p.startStreaming()
	if err != nil {
		return err
	}
	defer first.stop()
	if err := p.awaitSum(first, quantities); err != nil {
		return err
	}

	fmt.Println("\nthe requests of the state for a month, at the prices of S3 (target: $15)")
	idle := func() error { return nil }
	if err := b.printBill("idle", idle); err != nil {
		return err
	}
	if err := b.spendBurst(change); err != nil {
		return err
	}
	if err := b.printBill("busy", change); err != nil {
		return err
	}

	standby, err := p.startStreaming()
	if err != nil {
		return err
	}
	defer standby.stop()
	if err := b.printBill("busy, with a standby", change); err != nil {
		return err
	}

	killedAt := time.Now()
	if err := first.command.Process.Kill(); err != nil {
		return err
	}
	<-first.done
	if err := change(); err != nil {
		return err
	}
	if err := p.awaitSum(standby, quantities); err != nil {
		return err
	}
	fmt.Printf("\nthe standby has delivered a change %.0f s after the kill (target: 90 s)\n", time.Since(killedAt).Seconds())
	return nil
}

func (p *statePipeline) startStreaming() (*watchedProcess, error) {
	address := func() string { return fmt.Sprint("127.0.0.1:", testenv.FreePort()) }
	return startWatched(p.command("--rest-listen", address(), "--broker-listen", address()), p.dir)
}

func (p *statePipeline) awaitSum(run *watchedProcess, want int) error {
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		err := p.checkSum("shop.orders", want)
		if err == nil || time.Now().After(deadline) || run.checkRunning() != nil {
			return errors.Join(err, run.checkRunning())
		}
	}
}

// spendBurst makes changes until the pipeline has used up the uploads that it may make without a pause.
func (b *stateBench) spendBurst(change func() error) error {
	const period, steadyWrites = 10 * time.Second, 15
	for range 12 {
		if counts, err := b.countDuring(period, change); err != nil || counts.Writes() <= steadyWrites {
			return err
		}
	}
	return nil
}

func (b *stateBench) printBill(name string, step func() error) error {
	counts, err := b.countDuring(*cpuWindow, step)
	if err == nil {
		fmt.Printf("  %-22s $%5.2f, from %d writes and %d reads in %v\n",
			name, counts.DollarsPerMonth(*cpuWindow), counts.Writes(), counts.Reads(), *cpuWindow)
	}
	return err
}

// countDuring calls step ten times a second for a period, and returns the requests of that period.
func (b *stateBench) countDuring(period time.Duration, step func() error) (_ lakeproxy.Counts, err error) {
	before := b.proxy.Counts()
	for began := time.Now(); err == nil && time.Since(began) < period; time.Sleep(100 * time.Millisecond) {
		err = step()
	}
	return b.proxy.Counts().Minus(before), err
}
