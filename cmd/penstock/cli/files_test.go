package cli

import (
	"encoding/binary"
	"io"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/textfile/textfiletest"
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
		{"\xff\xfea\rb", "--encoding binary", "\xff\xfea\rb", ""},
	} {
		var notes strings.Builder
		root := &cobra.Command{Use: "penstock"}
		root.AddCommand(Commands()...)
		root.SetArgs(strings.Fields("topic produce t --bootstrap-servers " + cluster.ListenAddrs()[0] + " " + c.flags))
		root.SetIn(strings.NewReader(c.input))
		root.SetOut(io.Discard)
		root.SetErr(&notes)
		if code := Execute(root); code != 0 {
			t.Fatalf("%q: exit code %d: %s", c.input, code, &notes)
		}

		records := consumer.PollFetches(t.Context()).Records()
		if len(records) != 1 || string(records[0].Value) != c.want {
			t.Errorf("%q: got %+v, want %q", c.input, records, c.want)
		}
		if got := notes.String(); !strings.Contains(got, c.warning) || c.warning == "" && strings.Contains(got, "warning") {
			t.Errorf("%q: got the notes %q, want %q", c.input, got, c.warning)
		}
	}
}
