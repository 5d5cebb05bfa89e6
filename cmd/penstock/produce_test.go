package main

import (
	"encoding/binary"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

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
	for _, input := range []string{"M\xfcller\n", textfiletest.UTF16(binary.LittleEndian, "no mark\n")} {
		code, notes = produceLines(cluster, input, "")
		if code == 0 || !strings.Contains(notes, "--encoding") || !strings.Contains(notes, "written: 0") {
			t.Errorf("%q: exit code %d: %s", input, code, notes)
		}
	}
}

// produceLines runs topic produce for the topic t, and returns its exit code and its stderr.
func produceLines(cluster *kfake.Cluster, input, flags string) (int, string) {
	var notes strings.Builder
	root := rootCommand()
	root.SetArgs(strings.Fields("topic produce t --bootstrap-servers " + cluster.ListenAddrs()[0] + " " + flags))
	root.SetIn(strings.NewReader(input))
	root.SetOut(io.Discard)
	root.SetErr(&notes)
	return client.Execute(root), notes.String()
}
