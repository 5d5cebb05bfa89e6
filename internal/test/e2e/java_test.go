package e2e

import (
	"archive/zip"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// scriptedClasses compiles the connectors in testdata/java, and returns the class files by their paths in a jar.
var scriptedClasses = sync.OnceValues(func() (map[string]string, error) {
	dir := testenv.TempDir("psjava")
	sources, _ := filepath.Glob("testdata/java/scripted/*.java")
	args := []string{"-J-XX:TieredStopAtLevel=1", "-encoding", "UTF-8", "--release", "17", "-cp", testenv.JavaLibraries() + "/*", "-d", dir}
	if out, err := exec.Command("javac", append(args, sources...)...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("compiling: %w: %s", err, out)
	}

	classes := map[string]string{}
	paths, _ := filepath.Glob(filepath.Join(dir, "scripted/*.class"))
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		classes["scripted/"+filepath.Base(path)] = string(content)
	}
	delete(classes, "scripted/Script$Missing.class")
	return classes, nil
})

// scriptedJar returns a jar with the scripted connectors. Like an old one it has no META-INF/services.
func scriptedJar(t testing.TB) string {
	classes, err := scriptedClasses()
	if err != nil {
		t.Fatal(err)
	}
	return writeJar(t, classes)
}

func writeJar(t testing.TB, files map[string]string) (path string) {
	var jar strings.Builder
	archive := zip.NewWriter(&jar)
	for name, content := range files {
		file, _ := archive.Create(name)
		_, _ = file.Write([]byte(content))
	}
	_ = archive.Close()

	path = filepath.Join(t.TempDir(), "made.jar")
	write(t, path, jar.String())
	return path
}

// journal is the file in which a scripted connector notes its calls.
type journal string

// scripted returns the configuration of a scripted connector, whose topic has the connector's name.
func scripted(t testing.TB, class, name string, more config) (config, journal) {
	file := filepath.Join(t.TempDir(), "journal")
	cfg := config{"connector.class": "scripted." + class, "journal": file, "topic": name, "key.converter": stringConverter}
	cfg["value.converter"] = stringConverter
	if class == "Notes" {
		cfg["topics"] = name
	}
	maps.Copy(cfg, more)
	return cfg, journal(file)
}

// await waits until the lines with one of the first words of those given are exactly those.
func (j journal) await(t testing.TB, want ...string) {
	t.Helper()
	var got []string
	defer func() {
		if t.Failed() {
			t.Logf("the journal has:\n%s", readFile(t, string(j)))
		}
	}()

	testenv.Eventually(t, time.Minute, "the journal has "+strings.Join(want, ", "), func() bool {
		got = slices.DeleteFunc(strings.Split(readFile(t, string(j)), "\n"), func(line string) bool {
			word, _, _ := strings.Cut(line, " ")
			return !slices.ContainsFunc(want, func(w string) bool { return w == word || strings.HasPrefix(w, word+" ") })
		})
		return slices.Equal(got, want)
	})
}

func (j journal) awaitLine(t testing.TB, line string) {
	t.Helper()
	testenv.Eventually(t, time.Minute, "the journal has "+line, func() bool {
		return strings.Contains("\n"+readFile(t, string(j)), "\n"+line+"\n")
	})
}

// killJava kills the JVMs of a server's connectors.
func killJava(t testing.TB, s *testenv.Penstock) {
	t.Helper()
	killed := 0
	for _, host := range plugin(t, s, "java") {
		for _, jvm := range children(t, host) {
			_ = syscall.Kill(jvm, syscall.SIGKILL)
			killed++
		}
	}
	if killed == 0 {
		t.Fatal("no JVM runs")
	}
}

func scriptedServer(t *testing.T, settings ...string) *testenv.Penstock {
	s := newServer(t, "java", "file")
	if len(settings) > 0 {
		write(t, filepath.Join(s.Dir, "penstock.properties"), strings.Join(settings, "\n"))
	}
	s.AddJavaPlugin(t, "scripted", scriptedJar(t))
	s.Start(t)
	return s
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaSourceLearnsWhereItsRecordsWentAndResumes(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := scriptedServer(t)
	moreTasks := filepath.Join(s.Dir, "more")
	cfg, calls := scripted(t, "Numbers", "numbers", config{
		"retries": "once", "tasks.max": "2", "more.tasks": moreTasks,
		"transforms": "drop", "transforms.drop.type": "io.debezium.transforms.Filter",
		"transforms.drop.language": "cel", "transforms.drop.condition": "value != 1",
	})

	s.Create(t, "numbers", cfg)
	calls.await(t, "commitRecord k0 numbers-0@0", "commitRecord k1 null", "commitRecord k2 numbers-0@1")
	calls.awaitLine(t, "commit 3")

	killJava(t, s)
	calls.await(t, "start 0 at 0", "start 0 at 3")

	write(t, moreTasks, "")
	calls.awaitLine(t, "start 1 at 0")
	newTap(t, s, "numbers").count(t, time.Minute, 4)

	call(t, s, "PUT", "/connectors/numbers/stop", "")
	testenv.Eventually(t, time.Minute, "no JVM runs", func() bool { return len(plugin(t, s, "java")) == 0 })
	calls.await(t, "connector stopped")
	call(t, s, "PATCH", "/connectors/numbers/offsets", `{"offsets":[{"partition":{"part":0},"offset":{"next":2}}]}`)
	calls.await(t, "alterOffsets {{part=0}={next=2}}")
	if !strings.Contains(s.Log(), "printed by the connector") {
		t.Error("the log lacks what the connector has printed")
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaSourceGetsNoCommitForRecordsThatAStopLeavesBehind(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := scriptedServer(t, "offset.flush.interval.ms=600000") // so that only the first commit and those of the stop are made
	cfg, calls := scripted(t, "Numbers", "flood", config{"floods": "yes", "count": "2000000000"})
	s.Create(t, "flood", cfg)
	testenv.Eventually(t, time.Minute, "the first commit", func() bool { return strings.Contains(readFile(t, string(calls)), "commit") })
	call(t, s, "PUT", "/connectors/flood/pause", "")
	awaitTask(t, s, "flood", time.Minute, "PAUSED")

	call(t, s, "PUT", "/connectors/flood/stop", "")

	calls.awaitLine(t, "stop")
	written := len(newTap(t, s, "flood").toEnd(t, "flood"))
	_, afterFirstCommit, _ := strings.Cut(readFile(t, string(calls)), "commit")
	for line := range strings.Lines(afterFirstCommit) {
		var polled int
		if _, err := fmt.Sscanf(line, "commit %d", &polled); err == nil && polled > written {
			t.Errorf("a commit has acknowledged %d records, and %d were written", polled, written)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaSourceEndsItsOwnTransactions(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := scriptedServer(t, "exactly.once.source.support=enabled")
	cfg, calls := scripted(t, "Numbers", "numbers", config{"transaction.boundary": "connector"})

	s.Create(t, "numbers", cfg)

	calls.awaitLine(t, "commit 3")
	reader := &tap{cl: client(t, s, kgo.ConsumeTopics("numbers"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))}
	records := reader.count(t, time.Minute, 2)
	if string(records[0].Value) != "0" || string(records[1].Value) != "2" {
		t.Errorf("got %s and %s, although 1 was aborted", records[0].Value, records[1].Value)
	}
	calls.awaitLine(t, fmt.Sprintf("commitRecord k2 numbers-0@%d", records[1].Offset))
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaSinkUsesItsContext(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := scriptedServer(t)
	var records []*kgo.Record
	for _, text := range strings.Fields("skipped a retry bad b rewind c pause d hold e") {
		records = append(records, value("notes", text))
	}
	produce(t, s, records...)
	cfg, calls := scripted(t, "Notes", "notes", config{
		"begin.at": "1", "consumer.override.max.poll.records": "1",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "failed",
	})

	s.Create(t, "notes", cfg)

	calls.await(t, "put a", "put retry", "put bad", "put b", "put rewind", "put b", "put rewind", "put c",
		"put pause", "resume", "put d", "put hold", "put e")
	if letter := newTap(t, s, "failed").count(t, time.Minute, 1)[0]; string(letter.Value) != "bad" {
		t.Errorf("the dead letter is %s", letter.Value)
	}

	call(t, s, "PUT", "/connectors/notes/stop", "")
	calls.await(t, "open [notes-0]", "close [notes-0]", "stop")
	if offset := committed(t, s, "connect-notes", "notes"); offset != 9 {
		t.Errorf("the offset %d is committed, although preCommit holds it at 9", offset)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaSinkThatRewindsToRemovedRecordsGoesOn(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := scriptedServer(t)
	produce(t, s, value("notes", "removed"), value("notes", "rewind"), value("notes", "last"))
	removeRecordsBefore(t, s, "notes", 1)
	cfg, calls := scripted(t, "Notes", "notes", config{"consumer.override.max.poll.records": "1"})

	s.Create(t, "notes", cfg)

	calls.await(t, "put rewind", "put rewind", "put last")
	newShell(t, s.REST, s.Broker).await("connector status notes", "the records below offset 1 were removed")
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaFailuresThatComeLateOrWithPausesAreNotLost(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := scriptedServer(t)
	produce(t, s, value("notes", "swallowed"))
	sink, _ := scripted(t, "Notes", "notes", config{"errors.restart.max.attempts": "0"})
	source, _ := scripted(t, "Numbers", "away", config{"away": "yes", "errors.retry.timeout": "1000", "errors.restart.max.attempts": "0"})

	post(t, s, "notes", sink)
	post(t, s, "away", source)

	awaitTask(t, s, "notes", time.Minute, "FAILED")
	if offset := committed(t, s, "connect-notes", "notes"); offset > 0 {
		t.Errorf("the offset %d is committed behind a record that has failed", offset)
	}
	if trace := awaitTask(t, s, "away", time.Minute, "FAILED"); !strings.Contains(trace, "errors.retry.timeout") {
		t.Errorf("the trace is %s", trace)
	}
}

func TestAllTypesGoFromJavaToJava(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := scriptedServer(t)
	withSchemas := config{
		"value.converter": jsonConverter, "value.converter.schemas.enable": "true", "value.converter.replace.null.with.default": "false",
		"values": "all", "describes": "yes",
	}
	source, _ := scripted(t, "Numbers", "all", withSchemas)
	sink, calls := scripted(t, "Notes", "all", withSchemas)

	s.Create(t, "source", source)
	s.Create(t, "sink", sink)

	calls.await(t,
		"all@0 1700000000000 k0 [n=-9223372036854775808:Long, i8=-128:Byte, i16=300:Short, f32=1.5:Float, f64=-1.0E300:Double, "+
			"yes=true:Boolean, text=é😀:String, bytes=[0, -1, 2]:byte[], money=-12345678901234567890.12:BigDecimal, "+
			"day=@-86400000:Date, time=@1234:Date, at=@-5:Date, unset=null, points=[Struct{x=1}, null]:ArrayList, "+
			"names={1=one}:HashMap] 2All types.{a=2, b=1} number=7 text=é",
		"all@1 1700000000001 k1 {list=[1, 2.5, é, null, true]} number=7 text=é",
		"all@2 1700000000002 k2 null number=7 text=é")
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaConnectorsThatMisbehaveHurtOnlyThemselves(t *testing.T) {
	tier.In(t, tier.Full, tier.Clients)
	t.Parallel()
	s := scriptedServer(t)
	good, goodCalls := scripted(t, "Numbers", "good", nil)
	s.Create(t, "good", good)

	for _, c := range []struct{ key, value, want string }{
		{"in.poll", "exit", "called System.exit at scripted.Script.misbehave"},
		{"in.poll", "heap", "heap of 32m is full: raise java.heap"},
		{"in.poll", "crash", "SIGSEGV"},
		{"in.start", "native", "a native library is missing"},
		{"in.start", "missing", "put the jar that has it into the connector's folder"},
		{"in.start", "leak", "the pin [hidden] is wrong"},
		{"in.start", "provider", "DirectoryConfigProvider is not allowed"},
		{"values", "wrong", "topic wrong at offset {next=1}: a value of class java.lang.String does not fit"},
	} {
		more := config{c.key: c.value, "java.heap": "32m", "pin": "canary-1234", "errors.restart.max.attempts": "0"}
		cfg, _ := scripted(t, "Numbers", c.value, more)
		post(t, s, c.value, cfg)

		if trace := awaitTask(t, s, c.value, time.Minute, "FAILED"); !strings.Contains(trace, c.want) {
			t.Errorf("%s: the trace lacks %q:\n%s", c.value, c.want, trace)
		}
		call(t, s, "DELETE", "/connectors/"+c.value, "")
	}

	goodCalls.await(t, "start 0 at 0")
	if strings.Contains(s.Log(), "canary-1234") {
		t.Error("the log has the secret")
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaConnectorUsesNativeCodeWithoutWarningsOnOldAndNewJava(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	java17, err := testenv.Java17()
	if err != nil {
		t.Fatal(err)
	}

	for name, home := range map[string]string{"default": "", "17": java17} {
		t.Run(name, func(t *testing.T) {
			s := scriptedServer(t, "java.home="+home)
			cfg, calls := scripted(t, "Numbers", "numbers", config{"in.start": "restricted"})

			s.Create(t, "numbers", cfg)
			calls.awaitLine(t, "commit 3")

			if log := s.Log(); strings.Contains(log, "WARNING") {
				t.Errorf("the JVM has warned:\n%s", log)
			}
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaTaskThatNeverStopsIsKilled(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := scriptedServer(t)
	cfg, calls := scripted(t, "Numbers", "hangs", config{"in.stop": "hang"})
	s.Create(t, "hangs", cfg)
	calls.awaitLine(t, "commit 3")
	jvm := children(t, plugin(t, s, "java")[0])[0]

	call(t, s, "POST", "/connectors/hangs/tasks/0/restart", "")

	testenv.Eventually(t, time.Minute, "the JVM has ended", func() bool { return !alive(jvm) })
	testenv.Eventually(t, time.Minute, "the log says why", func() bool {
		return strings.Contains(s.Log(), "did not stop within 8s") && strings.Contains(s.Log(), "scripted.Script.misbehave")
	})

	// The next task may start twice: in the old JVM after the drain timeout, and then in a new one.
	calls.awaitLine(t, "start 0 at 3")
	if text := readFile(t, string(calls)); strings.Count(text, "start 0 at ")-strings.Count(text, "start 0 at 3") != 1 {
		t.Errorf("a later task has not started at the committed offset:\n%s", text)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestJavaPluginsThatCannotRunSayWhy(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "java", "file")
	classes, err := scriptedClasses()
	if err != nil {
		t.Fatal(err)
	}
	newer := maps.Clone(classes)
	newer["scripted/Notes.class"] = newer["scripted/Notes.class"][:7] + "\x7c" + newer["scripted/Notes.class"][8:]
	s.AddJavaPlugin(t, "newer", writeJar(t, newer))
	s.AddJavaPlugin(t, "acme-driver", writeJar(t, map[string]string{"README": ""}))
	s.AddJavaPlugin(t, "file", testenv.KafkaJars(t, "connect-file")...)

	for _, c := range []struct {
		cfg  config
		want string
	}{
		{config{"connector.class": "scripted.Notes", "topics": "t"}, "needs Java 80"},
		{config{"connector.class": "com.acme.Sink"}, "no class in its jars is a SourceConnector or a SinkConnector"},
		{config{"connector.class": "Numbers", "journal": "x", "count": "0"}, "Value must be at least 1"},
		{config{"connector.class": "Numbers", "journal": "x", "java.heap": "1g -XX:OnError=x"}, "is no size"},
		{config{"connector.class": "Numbers", "journal": "x", "java.opts": "-Dx"}, "only the worker's configuration"},
		{config{"connector.class": "Numbers", "journal": "x", "target.admin.config.providers": "d"}, "can define providers"},
	} {
		if a := post(t, s, "refused", c.cfg); a.code != 400 || !strings.Contains(a.body, c.want) {
			t.Errorf("%v: got %d %s, want %q", c.cfg, a.code, a.body, c.want)
		}
	}

	both := `{"name":"x","connector.class":"FileStreamSink","topics":"t","file":"/dev/null"}`
	if a := call(t, s, "PUT", "/connector-plugins/FileStreamSink/config/validate", both); !strings.Contains(a.body, "runs in place of") {
		t.Errorf("nothing says that the jar is not used: %s", a.body)
	}
	s.Create(t, "both", config{"connector.class": "FileStreamSink", "topics": "t", "file": filepath.Join(s.Dir, "both")})
	expect(t, s, "GET /connectors/both/status", 200, "runs in place of")
}

//tier:long It runs a hand-written connector with real servers.
func TestWithoutJavaOtherConnectorsRun(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := newServer(t, "java", "file")
	s.Env = []string{"PATH=/nowhere", "JAVA_HOME="}
	s.AddJavaPlugin(t, "file", testenv.KafkaJars(t, "connect-file")...)
	s.Start(t)
	cfg := config{"connector.class": "FileStreamSink", "topics": "t", "file": filepath.Join(s.Dir, "out")}

	s.Create(t, "ours", cfg)
	cfg["penstock.plugin"] = "java"
	refused := post(t, s, "theirs", cfg)

	const line = "there is no Java: install Java 17 or later"
	if refused.code != 400 || !strings.Contains(refused.body, line) || strings.Count(s.Log(), "no usable plugin") != 1 {
		t.Errorf("got %d %s, and the log:\n%s", refused.code, refused.body, s.Log())
	}
}
