package files

import (
	"bytes"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "modernc.org/sqlite"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func command(t *testing.T, args ...string) *exec.Cmd {
	bin, err := testenv.Build("files", "lake", "jdbc")
	must(t, err)
	return exec.Command(filepath.Join(bin, "penstock"), args...)
}

// uploaded returns the content of the files that an SFTP sink has published for a topic.
func uploaded(t *testing.T, folder, topic string) string {
	paths, err := filepath.Glob(filepath.Join(folder, "topics", topic, "*", "*"))
	must(t, err)

	var all strings.Builder
	for _, path := range paths {
		content, err := os.ReadFile(path)
		must(t, err)
		all.Write(content)
	}
	return all.String()
}

func TestTheExamplesRun(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, w := testenv.StartSSHD(t), testenv.NewPenstock(t, []string{"files", "lake"})
	w.Start(t)
	p := sftpPlace(t, server)
	p.put("inbox/.keep", "")
	p.put("finished/.keep", "")
	own := strings.NewReplacer("/tmp/penstock", p.root, "port: 22", fmt.Sprint("port: ", server.Port), "partner", server.User,
		"/etc/penstock/id_ed25519", server.KeyFile, "SHA256:of-the-server", server.Fingerprint)
	example := func(name string) string {
		content, err := os.ReadFile("../../examples/files/" + name)
		must(t, err)
		return own.Replace(string(content))
	}

	for _, name := range []string{"inbox.yaml", "upload.yaml"} {
		apply := command(t, "connector", "apply", "-f", "-", "--url", w.REST)
		apply.Stdin = strings.NewReader(example(name))
		if output, err := apply.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}
	p.put("inbox/orders.csv", example("exports/orders.csv"))

	p.put("in/spooled.csv", "2,b\n")
	w.Create(t, "spool", with(p.config, "connector.class", "io.confluent.connect.sftp.SftpCsvSourceConnector",
		"finished.path", p.path("finished")))

	testenv.Eventually(t, time.Minute, "the rows are uploaded, and the files are moved", func() bool {
		return strings.Contains(uploaded(t, p.path("upload"), "orders"), "1,007,1234.50,2024-03-25") &&
			strings.Contains(p.names(), "finished/orders.csv finished/spooled.csv")
	})
}

// pipeline keeps a database of SQLite equal to a folder.
type pipeline struct {
	t           *testing.T
	dir, source string
}

func (p pipeline) command(name string, args ...string) *exec.Cmd {
	return command(p.t, append([]string{name, p.source, "sqlite://" + p.dir + "/copy.db", "--data-dir", p.dir + "/state"}, args...)...)
}

func (p pipeline) once() (string, error) {
	output, err := p.command("sync", "--once").CombinedOutput()
	return string(output), err
}

// query returns the one value that a query has, or its error.
func (p pipeline) query(query string) (value string) {
	db, err := sql.Open("sqlite", "file:"+p.dir+"/copy.db?_pragma=busy_timeout(10000)")
	must(p.t, err)
	defer db.Close()

	if err := db.QueryRow(query).Scan(&value); err != nil {
		return err.Error()
	}
	return value
}

func (p pipeline) expectAfterRun(queriesAndValues ...string) {
	p.t.Helper()
	output, err := p.once()
	if err != nil {
		p.t.Fatalf("%v: %s", err, output)
	}

	for i := 0; i < len(queriesAndValues); i += 2 {
		if got := p.query(queriesAndValues[i]); got != queriesAndValues[i+1] {
			p.t.Fatalf("%s gives %s, want %s: %s", queriesAndValues[i], got, queriesAndValues[i+1], output)
		}
	}
}

func TestPipelineReadsPartitionsShowsGuessesAndOutlastsAnEmptyFolder(t *testing.T) {
	tier.In(t, tier.Oracle)
	p := localPlace(t)
	run := pipeline{t, t.TempDir(), "file://" + p.path("in")}
	const countries = "SELECT group_concat(coalesce(country, '-')) FROM (SELECT country FROM sales ORDER BY day)"
	p.put("in/sales/country=A%2FB/a.csv", "day\n01.02.2024\n")
	p.put("in/sales/country="+hiveNull+"/a.csv", "day\n02.03.2024\n")

	if output, err := run.once(); err != nil || !strings.Contains(output, "day first") || run.query(countries) != "A/B,-" {
		t.Fatalf("the countries are %s after %v: %s", run.query(countries), err, output)
	}

	must(t, os.RemoveAll(p.path("in/sales")))
	if output, err := run.once(); err == nil || !strings.Contains(output, "no files at all") || run.query(countries) != "A/B,-" {
		t.Fatalf("an empty folder leaves %s after %v: %s", run.query(countries), err, output)
	}

	p.put("in/none.csv", "")
	run.expectAfterRun("SELECT count(*) FROM sales", "0")
}

func TestPipelineFollowsTheFiles(t *testing.T) {
	tier.In(t, tier.Oracle)
	ssh, s3 := testenv.StartSSHD(t), testenv.StartMinIO(t, "files")
	local := localPlace(t)
	localURL := "file://" + local.path("in")
	sftpURL := fmt.Sprintf("sftp://%s@%s%s/in?key=%s&fingerprint=%s", ssh.User, ssh.Addr(), ssh.Files, ssh.KeyFile, ssh.Fingerprint)
	s3URL := fmt.Sprintf("s3://%s:%s@files/top/in?endpoint=%s", s3.AccessKey, s3.SecretKey, s3.URL)

	for source, p := range map[string]*place{localURL: local, sftpURL: sftpPlace(t, ssh), s3URL: s3Place(t, s3)} {
		const one, many = "SELECT coalesce(group_concat(n), '') FROM one", "SELECT count(*) || ' ' || sum(n) FROM many"
		run := pipeline{t, t.TempDir(), source}
		p.put("in/one.csv", "n\n1\n1\n2\n")
		p.put("in/many/a.csv", "n\n1\n")
		p.put("in/many/b.jsonl", `{"n":2}`)
		run.expectAfterRun(one, "1,1,2", many, "2 3")

		p.put("in/one.csv", "n;m\nx;1\n")
		p.put("in/many/c.csv", "m,n\nx,0.5\n")
		p.remove("in/many/a.csv")
		run.expectAfterRun(one, "x", many, "2 2.5")

		for content, message := range map[string]string{"n,m\ny,1\nz\n": "line 3", "n\n01/02/2024\n": "date_order"} {
			p.put("in/one.csv", content)
			if output, err := run.once(); err == nil || !strings.Contains(output, message) || run.query(one) != "x" {
				t.Fatalf("a broken file gives %s and %v: %s", run.query(one), err, output)
			}
		}

		p.remove("in/one.csv")
		run.expectAfterRun(one, "")
		p.put("in/one.csv", "n\n5\n")
		run.expectAfterRun(one, "5", many, "2 2.5")

		if output, err := run.command("verify").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}
}

// killOne kills a process or one of its plugins, and reports whether that was the process.
func killOne(random *rand.Rand, parent int) bool {
	pids := []int{parent}
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, list := range lists {
		children, _ := os.ReadFile(list) // empty if the thread has ended
		for child := range strings.FieldsSeq(string(children)) {
			pid, _ := strconv.Atoi(child)
			pids = append(pids, pid)
		}
	}

	victim := pids[random.IntN(len(pids))]
	if random.IntN(3) == 0 {
		victim = parent
	}
	_ = syscall.Kill(victim, syscall.SIGKILL) // it may have ended
	return victim == parent
}

func numbers(from, count int) string {
	var b strings.Builder
	b.WriteString("n\n")
	for i := range count {
		fmt.Fprintln(&b, from+i)
	}
	return b.String()
}

// Files from a folder, from SFTP and from S3 are deleted as they go into topics, and from there into an SFTP sink.
func TestNothingIsLostInFiftyKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	const rowsPerFile = 10_000
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	ssh, target := testenv.StartSSHD(t), testenv.StartSSHD(t)
	places := map[string]*place{"folder": localPlace(t), "sftp": sftpPlace(t, ssh), "s3": s3Place(t, testenv.StartMinIO(t, "files"))}
	w := testenv.NewPenstock(t, []string{"files", "lake"})
	w.Start(t)

	retries := []string{"errors.retry.delay.max.ms", "200", "errors.restart.max.attempts", "1000"}
	for name, p := range places {
		w.Create(t, name, with(p.config, append(retries,
			"connector.class", "files", "topic", name, "cleanup.policy", "DELETE", "tasks.max", "2", "empty.poll.wait.ms", "50")...))
	}
	w.Create(t, "upload", with(target.Settings(), append(retries, "connector.class", "io.confluent.connect.sftp.SftpSinkConnector",
		"topics", "folder,sftp,s3", "sftp.working.dir", target.Files, "format.class", "JsonFormat",
		"flush.size", "3000", "rotate.idle.ms", "200")...))

	kills := tier.Kills(5, 50)
	for round := range kills {
		for _, p := range places {
			p.put(fmt.Sprintf("in/%d.csv", round), numbers(round*rowsPerFile, rowsPerFile))
		}
		time.Sleep(time.Duration(random.IntN(700)) * time.Millisecond)

		if server := []*testenv.SSHD{ssh, target}[random.IntN(2)]; random.IntN(5) == 0 {
			server.Kill()
			server.Start(t)
		}
		if killOne(random, w.PID()) {
			w.Kill()
			w.Start(t)
		}
	}

	for name, p := range places {
		testenv.CatchesUp(t, 2*time.Minute, "all rows of "+name+" are uploaded", func() (string, bool) {
			isThere, rows := map[string]bool{}, strings.Fields(uploaded(t, target.Files, name))
			for _, row := range rows {
				isThere[row] = true
			}

			left := p.names()
			return fmt.Sprint(len(isThere), " distinct rows, and the files ", left), len(isThere) == kills*rowsPerFile && left == ""
		})
	}
}

func TestPipelineIsRightAfterFiftyKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	p := localPlace(t)
	run := pipeline{t, t.TempDir(), "file://" + p.path("in")}
	sums := map[string]int{}
	write := func(name string) {
		from, count := random.IntN(1000), 1+random.IntN(50_000)
		p.put("in/"+name, numbers(from, count))
		sums[name] = count*from + count*(count-1)/2
	}
	write("one.csv")
	write("many/kept.csv")

	var sync *exec.Cmd
	var output bytes.Buffer
	for range tier.Kills(5, 50) {
		if sync == nil {
			sync = run.command("sync")
			sync.Stderr = &output
			must(t, sync.Start())
		}

		if name := []string{"one.csv", "many/a.csv", "many/b.csv"}[random.IntN(3)]; sums[name] != 0 && random.IntN(3) == 0 {
			p.remove("in/" + name)
			delete(sums, name)
		} else {
			write(name)
		}

		time.Sleep(time.Duration(random.IntN(3000)) * time.Millisecond)
		if killOne(random, sync.Process.Pid) {
			_, sync = sync.Wait(), nil
		}
	}
	if sync != nil {
		_, _ = sync.Process.Kill(), sync.Wait()
	}

	write("one.csv")
	run.expectAfterRun("SELECT sum(n) FROM one", fmt.Sprint(sums["one.csv"]),
		"SELECT sum(n) FROM many", fmt.Sprint(sums["many/kept.csv"]+sums["many/a.csv"]+sums["many/b.csv"]))
}
