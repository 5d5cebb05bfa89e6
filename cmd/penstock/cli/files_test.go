package cli

import (
	"encoding/binary"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
	"github.com/penstockio/penstock/rest/api"
)

func TestDefinitionsAreReadHoweverTheyWereSaved(t *testing.T) {
	want := api.Config{"name": "ä", "connector.class": "c", "password": "x "}
	for name, text := range map[string]string{
		"a.PROPERTIES": "name=ä\nconnector.class=c \npassword=x \n",
		"a.yaml":       "name: ä\nconnector.class: c \npassword: 'x '\n",
		"a.JSON":       `{"name": "ä", "connector.class": "c", "password": "x "} ` + "\n",
	} {
		for form, path := range textfiletest.Files(t, name, text) {
			got, err := new(session).readDefinitions(t.Context(), []string{filepath.Dir(path)})
			if err != nil || len(got) != 1 || !maps.Equal(got[0].Config, want) {
				t.Errorf("%s, %s: got %v, %v", name, form, got, err)
			}
		}
	}
}

func TestAValueThatYAMLDropsGivesAWarning(t *testing.T) {
	for _, value := range []string{"#Secret1", "&Secret1"} {
		var notes strings.Builder
		s := &session{stdin: strings.NewReader("name: a\nconnector.class: c\nconnection.password: " + value + "\n"), stderr: &notes}

		_, err := s.readDefinitions(t.Context(), []string{stdinPath})

		if got := notes.String(); err != nil || !strings.Contains(got, "connection.password") || strings.Contains(got, "Secret1") {
			t.Errorf("%s: got %q, %v", value, got, err)
		}
	}
}

func TestPasswordsAndOffsetsAreReadHoweverTheyWereSaved(t *testing.T) {
	for form, content := range textfiletest.Forms("abc \n") {
		s := &session{stdin: strings.NewReader(content)}
		if got, err := s.readNewPassword(t.Context(), "ann", ""); got != "abc " || err != nil {
			t.Errorf("%s: got %q, %v", form, got, err)
		}
	}
	for form, path := range textfiletest.Files(t, "offsets.json", `{"offsets": [{"partition": {"a": 1}, "offset": {"b": 2}}]}`) {
		if got, err := new(session).readOffsets(t.Context(), path); len(got) != 1 || err != nil {
			t.Errorf("%s: got %v, %v", form, got, err)
		}
	}
}

func TestProducedLinesArriveInUTF8(t *testing.T) {
	useEmptyHome(t)
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	consumer, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()

	for _, c := range []struct{ input, flags, want, warning string }{
		{textfiletest.UTF16(binary.LittleEndian, "\uFEFF{\"id\":1} \r\n"), "", `{"id":1} `, ""},
		{"M\xfcller\n", "", "M\xfcller", "line 1 is not in UTF-8"},
		{"M\xfcller\n", "--encoding windows-1252", "Müller", ""},
		{"10%\r20%\n", "", "10%\r20%", "--cr-ends-lines"},
		{"10%\r20%", "", "10%\r20%", "--cr-ends-lines"},
		{"\xff\xfea\rb", "--encoding binary", "\xff\xfea\rb", ""},
	} {
		code, notes := produceLines(cluster, c.input, c.flags)
		if code != 0 {
			t.Fatalf("%q: exit code %d: %s", c.input, code, notes)
		}

		records := consumer.PollFetches(t.Context()).Records()
		if len(records) != 1 || string(records[0].Value) != c.want {
			t.Errorf("%q: got %+v, want %q", c.input, records, c.want)
		}
		if !strings.Contains(notes, c.warning) || c.warning == "" && strings.Contains(notes, "warning") {
			t.Errorf("%q: got the notes %q, want %q", c.input, notes, c.warning)
		}
	}

	code, notes := produceLines(cluster, "a\rb\nM\xfcller\n", "--encoding Shift_JIS --cr-ends-lines")
	if code == 0 || !strings.Contains(notes, "line 3: the text is not valid") || !strings.Contains(notes, "written: 2") {
		t.Errorf("undecodable bytes: exit code %d: %s", code, notes)
	}
	if code, notes := produceLines(cluster, "a\rb\r", ""); code != 0 || !strings.Contains(notes, "carriage returns end records") {
		t.Errorf("lines that end with CR: exit code %d: %s", code, notes)
	}
	code, notes = produceLines(cluster, textfiletest.UTF16(binary.LittleEndian, "Привет\n"), "")
	if code == 0 || !strings.Contains(notes, "UTF-16LE") || !strings.Contains(notes, "written: 0") {
		t.Errorf("UTF-16 without a mark: exit code %d: %s", code, notes)
	}
}

// produceLines runs topic produce for the topic t, and returns its exit code and its stderr.
func produceLines(cluster *kfake.Cluster, input, flags string) (int, string) {
	var notes strings.Builder
	root := &cobra.Command{Use: "penstock"}
	root.AddCommand(Commands()...)
	root.SetArgs(strings.Fields("topic produce t --bootstrap-servers " + cluster.ListenAddrs()[0] + " " + flags))
	root.SetIn(strings.NewReader(input))
	root.SetOut(io.Discard)
	root.SetErr(&notes)
	return Execute(root), notes.String()
}

func TestAWorkerTakesAPasswordThatWasStoredWithItsByteOrderMark(t *testing.T) {
	file := textfiletest.Files(t, "password", "abc\n")["UTF-8 with BOM"]
	for stored, want := range map[string][]int{"abc": {200, 200}, "\uFEFFabc": {401, 200, 200}, "other": {401, 401, 401, 401}} {
		statuses := make(chan int, 10)
		worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			status := http.StatusOK
			if _, password, _ := r.BasicAuth(); password != stored {
				status = http.StatusUnauthorized
			}
			statuses <- status
			w.WriteHeader(status)
		}))
		transport, err := newWorkerTransport(target{User: "ann", PasswordFile: file})
		if err != nil {
			t.Fatal(err)
		}

		for range 2 {
			response, err := (&http.Client{Transport: transport}).Post(worker.URL, "text/plain", strings.NewReader("body"))
			if err != nil {
				t.Fatal(err)
			}
			_ = response.Body.Close()
		}

		worker.Close()
		var got []int
		for len(statuses) > 0 {
			got = append(got, <-statuses)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", stored, got, want)
		}
	}
}
