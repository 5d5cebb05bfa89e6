package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// recreateTopic deletes a topic and creates it again, as an operator does who wants it empty.
func recreateTopic(t testing.TB, s *testenv.Penstock, topic string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	adm := kadm.NewClient(client(t, s))
	if _, err := adm.DeleteTopic(ctx, topic); err != nil {
		t.Fatal(err)
	}
	if _, err := adm.CreateTopic(ctx, 1, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
}

// numberedLines returns the lines "<prefix> from" to "<prefix> to-1".
func numberedLines(prefix string, from, to int) string {
	var b strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&b, "%s %d\n", prefix, i)
	}
	return b.String()
}

// TestSourceGoesOnInARecreatedTopic proves that a source's records reach a topic that was deleted and created again
// under it, also when errors.tolerance=all lets bad records pass: a topic that changed is no bad record.
func TestSourceGoesOnInARecreatedTopic(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	for _, tolerance := range []string{"none", "all"} {
		t.Run("tolerance "+tolerance, func(t *testing.T) {
			topic := "lines-" + tolerance
			file := filepath.Join(s.Dir, topic)
			write(t, file, numberedLines("before", 0, 100))
			cfg := fileSource(file, topic)
			cfg["errors.tolerance"] = tolerance
			s.Create(t, topic, cfg)
			newTap(t, s, topic).count(t, time.Minute, 100)

			recreateTopic(t, s, topic)
			for i := range 20 {
				add(t, file, numberedLines("after", 10*i, 10*i+10))
				time.Sleep(20 * time.Millisecond) // records come while the topic is found to have changed
			}

			newTap(t, s, topic).until(t, time.Minute, "every line written after the topic was created again", func(recs []*kgo.Record) bool {
				seen := map[string]bool{}
				for _, r := range recs {
					seen[string(r.Value)] = true
				}
				for i := range 200 {
					if !seen[fmt.Sprintf("after %d", i)] {
						return false
					}
				}
				return true
			})
			s.AwaitRunningAgain(t, topic)
		})
	}
}

// fill writes the records "<prefix> from" to "<prefix> to-1" to a topic.
func fill(t testing.TB, s *testenv.Penstock, topic, prefix string, from, to int) {
	t.Helper()
	var recs []*kgo.Record
	for i := from; i < to; i++ {
		recs = append(recs, value(topic, fmt.Sprintf("%s %d", prefix, i)))
	}
	produce(t, s, recs...)
}

// awaitLines waits until a file holds just these lines.
func awaitLines(t testing.TB, file, want string) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for readFile(t, file) != want {
		if time.Now().After(deadline) {
			got := readFile(t, file)
			t.Fatalf("%s has %d lines and not the %d that were written; it ends with %q", file, strings.Count(got, "\n"),
				strings.Count(want, "\n"), got[max(0, len(got)-200):])
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// TestSinkGoesOnInAChangedTopic proves that a sink reads all that a topic holds after the topic was changed under it, while
// it ran and while its worker was down. What was there before and after stands in the file once.
func TestSinkGoesOnInAChangedTopic(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()

	for _, c := range []struct {
		name   string
		change func(t *testing.T, s *testenv.Penstock, topic string) (arrives string)
	}{
		{"longer than before", func(t *testing.T, s *testenv.Penstock, topic string) string {
			recreateTopic(t, s, topic)
			fill(t, s, topic, "new", 0, 300)
			return numberedLines("new", 0, 300)
		}},
		{"shorter than before", func(t *testing.T, s *testenv.Penstock, topic string) string {
			recreateTopic(t, s, topic)
			fill(t, s, topic, "new", 0, 10)
			return numberedLines("new", 0, 10)
		}},
		{"trimmed while it was stopped", func(t *testing.T, s *testenv.Penstock, topic string) string {
			want(t, s, 204, "PUT", "/connectors/"+topic+"/stop", "")
			newShell(t, s.REST, s.Broker).await("group describe connect-"+topic, "members: 0")
			fill(t, s, topic, "removed", 0, 50)
			fill(t, s, topic, "kept", 0, 50)
			var offsets kadm.Offsets
			offsets.Add(kadm.Offset{Topic: topic, Partition: 0, At: 250})
			if _, err := kadm.NewClient(client(t, s)).DeleteRecords(ctx, offsets); err != nil {
				t.Fatal(err)
			}
			want(t, s, 202, "PUT", "/connectors/"+topic+"/resume", "")
			testenv.Eventually(t, time.Minute, "the status names the records that were missed", func() bool {
				return strings.Contains(call(t, s, "GET", "/connectors/"+topic+"/status", "").body, "the offsets 200 to 249")
			})
			return numberedLines("kept", 0, 50)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := server(t, "file")
			const topic = "changed"
			out := filepath.Join(s.Dir, "out")
			fill(t, s, topic, "old", 0, 200)
			s.Create(t, topic, fileSink(out, topic))
			awaitLines(t, out, numberedLines("old", 0, 200))
			testenv.Eventually(t, time.Minute, "the offset is committed", func() bool { return committed(t, s, "connect-"+topic, topic) == 200 })

			arrives := c.change(t, s, topic)
			awaitLines(t, out, numberedLines("old", 0, 200)+arrives)
			s.AwaitRunningAgain(t, topic)
		})
	}
}

// TestRecordsAfterARestoredBackupReachTheLake brings back an old backup of the broker's data. Records that are written then
// have the offsets of others, which the lake holds already.
func TestRecordsAfterARestoredBackupReachTheLake(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "lake")
	const topic = "restored"
	lake, data, backup := filepath.Join(s.Dir, "lake"), filepath.Join(s.Dir, "data"), filepath.Join(s.Dir, "backup")
	awaitRows := func(want map[string]int) {
		t.Helper()
		var got map[string]int
		testenv.Eventually(t, time.Minute, fmt.Sprintf("the lake holds %v", want), func() bool {
			rows, err := testenv.ReadLake(lake)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			got = map[string]int{}
			for _, r := range rows {
				value, _ := r.Columns["value"].(string)
				got[strings.Fields(value)[0]]++
			}
			return maps.Equal(got, want)
		})
	}
	stop := func() {
		t.Helper()
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
	}

	fill(t, s, topic, "kept", 0, 10)
	s.Create(t, topic, config{
		"connector.class": "lake", "topics": topic, "location": lake, "value.converter": stringConverter, "rotate.idle.ms": "100",
	})
	awaitRows(map[string]int{"kept": 10})
	stop()
	if err := os.CopyFS(backup, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}

	s.Start(t)
	fill(t, s, topic, "lost", 0, 20)
	awaitRows(map[string]int{"kept": 10, "lost": 20})
	stop()

	if err := errors.Join(os.RemoveAll(data), os.Rename(backup, data)); err != nil {
		t.Fatal(err)
	}
	s.Start(t)
	fill(t, s, topic, "new", 0, 5)
	awaitRows(map[string]int{"kept": 10, "lost": 20, "new": 5})
}

// A task drops a deleted topic that its pattern has matched, without failing. It then reads the new one from its start.
func TestASinkWithAPatternGetsAllOfARecreatedTopic(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "lake")
	const topic = "matched"
	lake := filepath.Join(s.Dir, "lake")
	awaitRows := func(want int) {
		t.Helper()
		testenv.Eventually(t, time.Minute, fmt.Sprintf("the lake holds %d rows", want), func() bool {
			rows, _ := testenv.ReadLake(lake) // the folder may not be there yet
			return len(rows) == want
		})
	}
	fill(t, s, topic, "old", 0, 5)
	s.Create(t, topic, config{
		"connector.class": "lake", "topics.regex": "match.*", "location": lake, "value.converter": stringConverter,
		"rotate.idle.ms": "100",
	})
	awaitRows(5)

	admin := kadm.NewClient(client(t, s))
	if _, err := admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, time.Minute, "the sink has no partition", func() bool {
		groups, err := admin.DescribeGroups(t.Context(), "connect-"+topic)
		return err == nil && len(groups.AssignedPartitions()) == 0
	})
	if log := s.Log(); strings.Contains(log, "was deleted, and perhaps created again") {
		t.Errorf("the task has failed:\n%s", log)
	}
	fill(t, s, topic, "new", 0, 8)

	awaitRows(5 + 8)
}

// TestRestartsInALaterEpochRepeatNothing restarts a sink after the topic's leader epoch has changed, here because the broker's data was copied.
// The group's offsets belong to the new epoch then, and the sink goes on behind them.
func TestRestartsInALaterEpochRepeatNothing(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	const topic = "epochs"
	out, data := filepath.Join(s.Dir, "out"), filepath.Join(s.Dir, "data")
	isCommitted := func(n int64) {
		t.Helper()
		testenv.Eventually(t, time.Minute, fmt.Sprintf("offset %d is committed", n), func() bool {
			return committed(t, s, "connect-"+topic, topic) == n
		})
	}

	fill(t, s, topic, "before", 0, 10)
	s.Create(t, topic, fileSink(out, topic))
	isCommitted(10)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.CopyFS(data+".copy", os.DirFS(data)), os.RemoveAll(data), os.Rename(data+".copy", data)); err != nil {
		t.Fatal(err)
	}
	s.Start(t)

	want := numberedLines("before", 0, 10)
	for _, round := range []string{"first", "second", "third"} {
		fill(t, s, topic, round, 0, 10)
		want += numberedLines(round, 0, 10)
		awaitLines(t, out, want)
		isCommitted(int64(strings.Count(want, "\n")))
		if a := call(t, s, "POST", "/connectors/"+topic+"/restart?includeTasks=true", ""); a.code != 202 {
			t.Fatalf("restart: %d %s", a.code, a.body)
		}
		s.AwaitRunningAgain(t, topic)
	}
}
