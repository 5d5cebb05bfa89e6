package files

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestPageListsTheKeys(t *testing.T) {
	keypage.CompareConnector(t, Source, "go test ./connectors/files -run Page -update")
}

func TestFolder(t *testing.T) { testLifeOfFiles(t, localPlace(t)) }

func TestSFTP(t *testing.T) {
	tier.In(t, tier.Full)
	p := sftpPlace(t, testenv.StartSSHD(t))
	testLifeOfFiles(t, p)
	runAcceptance(t, p)
}

func TestS3(t *testing.T) {
	tier.In(t, tier.Oracle)
	p := s3Place(t, testenv.StartMinIO(t, "files"))
	testLifeOfFiles(t, p)
	runAcceptance(t, p)
}

func TestAcceptance(t *testing.T) {
	tier.In(t, tier.Full)
	runAcceptance(t, localPlace(t))
}

func runAcceptance(t *testing.T, p *place) {
	var content string
	acceptance.Run(t, acceptance.Source{
		Binary:    plugintest.Build(t, "connectors/cmd/penstock-connector-files"),
		Connector: "files",
		Config:    with(p.config, "input.format", "lines"),
		Wrong:     with(p.config, "file.charset", "Klingon"),
		WrongKey:  "file.charset",
		Want:      acceptance.RecordText,
		Produce: func(_ *testing.T, from, n int) {
			for i := range n {
				content += acceptance.RecordText(from+i) + "\n"
			}
			p.put("in/growing", content)
		},
	})
}

// testLifeOfFiles follows files from their arrival to their clean-up.
func testLifeOfFiles(t *testing.T, p *place) {
	p.put("in/a b+ü.csv", "n\n1\n2\n3\n")
	p.put("in/_temporary/c.csv", "n\n9\n")
	w := p.run("cleanup.policy", "MOVE", "finished.path", p.path("in/done"), "halt.on.error", "false", "error.path", p.path("bad"))

	// A restart resumes inside the file, and nothing is moved before the acknowledgement.
	for range 2 {
		_, err := w.read()
		must(t, err)
	}
	w.ack()
	w.restart()
	w.expect(`{"n":2} {"n":3}`)
	w.expect("")
	p.expect("in/_temporary/c.csv in/a b+ü.csv")

	// A file that has grown since is not moved either.
	w.ack()
	p.put("in/a b+ü.csv", "n\n1\n2\n3\n4\n")
	w.expect(`{"n":4}`)
	w.ack()
	w.restart()
	w.expect("")
	p.remove("in/_temporary/c.csv")
	p.expect("in/done/a b+ü.csv")

	// The next one with its name replaces nothing, and a broken one gets a note.
	p.put("in/a b+ü.csv", "n\n1\n")
	p.put("in/sub/b.jsonl", "5\nbroken\n6\n")
	w.expect(`{"n":1} 5`)
	w.ack()
	w.expect("")
	w.ack()
	expectText(t, p.names(), "bad/sub/b.jsonl bad/sub/b.jsonl.error in/done/a b+ü-2")
	expectText(t, w.conditions(), "line 2: it is not JSON")
	if len(w.offsets) > 0 || strings.Count(p.names(), "in/done") != 2 {
		t.Errorf("the offsets are %v, and the files %s", w.offsets, p.names())
	}

	for name := range strings.SplitSeq(p.names(), "in/done/") {
		if strings.HasPrefix(name, "a b") {
			p.remove("in/done/" + strings.TrimSpace(name))
		}
	}
}

func TestReplacedFileIsReadFromItsStart(t *testing.T) {
	p := localPlace(t)
	p.put("in/a.csv", "n\n1\n2\n")
	w := p.run()
	w.expect(`{"n":1} {"n":2}`)
	w.ack()

	p.put("in/a.csv", "n\n1\n2\n")
	w.restart()
	w.expect("")

	p.put("in/a.csv", "n\n7\n2\n")
	w.expect(`{"n":7} {"n":2}`)
}

func TestHalfWrittenFileWaitsAndIsNotDeleted(t *testing.T) {
	p := localPlace(t)
	p.put("in/a.jsonl", "{\"n\":1}\n{\"n\"")
	p.put("in/b.csv", "")
	w := p.run("cleanup.policy", "DELETE")

	w.expect(`{"n":1}`)
	w.ack()
	w.expect("")
	p.expect("in/a.jsonl in/b.csv")
	expectText(t, w.conditions(), codeIncomplete)

	p.put("in/a.jsonl", "{\"n\":1}\n{\"n\":2}\n")
	w.expect(`{"n":2}`)
	w.ack()
	w.expect("")
	p.expect("in/b.csv")
	if w.conditions() != "" {
		t.Error(w.conditions())
	}
}

func TestFileThatReplacesASkippedOneIsCleanedUp(t *testing.T) {
	p := localPlace(t)
	p.put("in/caf\xe9.jsonl", "[\n")
	w := p.run("cleanup.policy", "DELETE", "halt.on.error", "false")
	w.expect("")
	w.ack()

	p.put("in/caf\xe9.jsonl", "1\n")
	w.expect("1")
	w.ack()
	w.expect("")

	p.expect("")
}

func TestFileIsSettledAfterTwoEqualSightings(t *testing.T) {
	in := inbox{settings: &settings{Config: Config{MinimumAge: time.Hour}}}
	isSettled := func(version string, after time.Duration) bool {
		files := []inboxFile{{Entry: storage.Entry{Version: version}, name: "a"}}
		in.noteSightings(files, time.Now().Add(after))
		return files[0].isSettled
	}

	got := []bool{isSettled("1", 0), isSettled("1", time.Minute), isSettled("1", 2*time.Hour), isSettled("2", 0)}

	if !slices.Equal(got, []bool{false, false, true, false}) {
		t.Errorf("got %v", got)
	}
}

func TestBrokenRowFailsTheTaskOrBecomesADeadLetter(t *testing.T) {
	p := localPlace(t)
	p.put("in/a.csv", "a,b\n1,x\n2\n3,y\n")
	w := p.run("cleanup.policy", "DELETE")

	got, err := w.drain()
	if got != `{"a":1,"b":"x"}` || connectapi.KindOf(err) != connectapi.Data {
		t.Fatalf("got %s, %v", got, err)
	}
	expectText(t, err.Error(), "a.csv: line 3")

	w.ack()
	w.config["error.topic"] = "broken"
	w.restart()
	got, err = w.drain()
	must(t, err)
	expectText(t, got, `a.csv","line":3,"text":"2\n"} {"a":3,"b":"y"}`)

	w.ack()
	w.restart()
	w.expect("")
	p.expect("in/a.csv")
}

func TestTasksShareTheFiles(t *testing.T) {
	p := localPlace(t)
	for i := range 30 {
		p.put(fmt.Sprintf("in/%d.jsonl", i), fmt.Sprintln(i))
	}

	var all []string
	for task := range 3 {
		got, err := p.run("task.index", fmt.Sprint(task), "task.count", "3").drain()
		if all = append(all, strings.Fields(got)...); got == "" || err != nil {
			t.Errorf("task %d has read %q, %v", task, got, err)
		}
	}

	if len(all) != 30 || len(slices.Compact(slices.Sorted(slices.Values(all)))) != 30 {
		t.Errorf("got %v", all)
	}
}

func TestJavaClassesKeepTheirDefaults(t *testing.T) {
	const key = `{"name": "Key", "type": "STRUCT", "fieldSchemas": {"id": {"type": "INT64"}}}`
	const value = `{"name": "Value", "type": "STRUCT", "fieldSchemas": {"id": {"type": "INT64"}, "b": {"type": "STRING", "isOptional": true}}}`
	for _, c := range []struct {
		class, content, want string
		settings             []string
	}{
		{"SpoolDirCsvSourceConnector", "1,,\"a\\\"\"\n", `{"column_1":"1","column_2":"","column_3":"a\""}@"a.json"`, nil},
		{"SpoolDirCsvSource", "b,id\nx,1\n", `{"id":1}={"id":1,"b":"x"}@"a.json"`, []string{
			"csv.first.row.as.header", "true", "key.schema", key, "value.schema", value,
		}},
		{"SpoolDirJsonSourceConnector", `{"id":1}`, `{"id":1,"b":null}@"a.json"`, []string{"value.schema", value}},
		{"SpoolDirSchemaLessJsonSourceConnector", `{"id":1}`, `"{\"id\":1}"@"a.json"`, nil},
		{"SpoolDirLineDelimitedSourceConnector", "x\n\n", `"x"@"a.json" ""@"a.json"`, nil},
		{"io.aiven.kafka.connect.s3.source.S3SourceConnector", `{"id":1}`, `in/a.json"={"id":1}`, nil},
	} {
		p := localPlace(t)
		p.put("in/a.json", c.content)

		got, err := p.run(append(c.settings, "connector.class", c.class, "finished.path", p.path("done"))...).drain()

		if !strings.HasSuffix(got, c.want) || err != nil {
			t.Errorf("%s gives %s, %v", c.class, got, err)
		}
	}
}

func findingsOf(t *testing.T, config map[string]string) string {
	definition, err := Source.Definition()
	must(t, err)
	findings, err := definition.Validate(t.Context(), config)
	return fmt.Sprint(findings, err)
}

func TestValidationNamesWhatIsWrong(t *testing.T) {
	p := localPlace(t)
	for want, settings := range map[string][]string{
		"[] <nil>":                 nil,
		"must be a folder":         {"input.path", p.path("none")},
		"finished.path [is needed": {"cleanup.policy", "MOVE"},
		"must differ":              {"error.path", p.path("in/")},
		"regular expression":       {"input.file.pattern", "*.csv"},
		"has no effect":            {"sftp.username", "ann"},
		"sftp.host [is needed":     {"connector.class", "SftpCsvSourceConnector", "cleanup.policy", "NONE"},
		"those must stay":          {"replica.enabled", "true", "cleanup.policy", "DELETE"},
		`field "a" needs a type`:   {"value.schema", `{"type": "STRUCT", "fieldSchemas": {"a": {"type": "TEXT"}}}`},
		"neither one ASCII charac": {"csv.separator.char", "||"},
	} {
		expectText(t, findingsOf(t, with(p.config, settings...)), want)
	}
}

func TestHostKeyIsChecked(t *testing.T) {
	tier.In(t, tier.Full)
	server, other := testenv.StartSSHD(t), testenv.StartSSHD(t)
	config := with(sftpPlace(t, server).config, "sftp.host.key.fingerprint", "", "sftp.known.hosts", other.KnownHosts)

	for want, settings := range map[string][]string{
		server.Fingerprint + ", is not known": nil,
		"is not the expected one":             {"sftp.host.key.fingerprint", other.Fingerprint},
		"[] <nil>":                            {"sftp.known.hosts", server.KnownHosts},
		"refuses the login":                   {"sftp.known.hosts", server.KnownHosts, "tls.pemfile", other.KeyFile},
	} {
		expectText(t, findingsOf(t, with(config, settings...)), want)
	}
}

func TestTaskWaitsForItsServer(t *testing.T) {
	tier.In(t, tier.Full)
	server := testenv.StartSSHD(t)
	p := sftpPlace(t, server)
	w := p.run()
	p.put("in/a.jsonl", "1\n")
	_, err := w.read()
	must(t, err)

	server.Kill()
	if _, err := w.drain(); connectapi.KindOf(err) != connectapi.Transient {
		t.Fatalf("got %v", err)
	}

	server.Start(t)
	w.expect("1")
}

func TestSilentServerIsGivenUp(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	_, port, _ := net.SplitHostPort(silent.Addr().String())
	w := localPlace(t).run("sftp.host", "127.0.0.1", "sftp.port", port, "sftp.username", "ann", "sftp.timeout.ms", "200",
		"sftp.host.key.fingerprint", "SHA256:any")

	_, err = w.read()

	if connectapi.KindOf(err) != connectapi.Transient {
		t.Errorf("got %v", err)
	}
}

func TestOtherClouds(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, store := range []testenv.ObjectStore{testenv.StartFakeGCS(t), testenv.StartAzurite(t)} {
		p := newPlace(t, "top", with(store.Settings, "input.url", store.Location+"/top/in"))
		delete(p.config, "input.path")
		s, err := newSettings(p.config)
		must(t, err)
		must(t, s.store.Check(t.Context(), s.Folder))
		p.bucket = s.store

		testLifeOfFiles(t, p)
	}
}
