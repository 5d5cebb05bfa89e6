package datadir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker"
)

// runCommand runs penstock with some arguments and returns what it prints.
func runCommand(args ...string) (output string, err error) {
	var out bytes.Buffer
	root := &cobra.Command{Use: "penstock", SilenceUsage: true, SilenceErrors: true}
	root.AddCommand(Commands()...)
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(args)
	err = root.Execute()
	return out.String(), err
}

// withBroker runs a broker over a data directory, and calls do with a client of it. It returns an error if the broker
// doesn't start.
func withBroker(t *testing.T, dataDir string, do func(*kgo.Client)) error {
	t.Helper()
	b, err := broker.Open(broker.Config{
		DataDir:   dataDir,
		Listeners: []broker.Listener{{Name: "PLAINTEXT", Host: "127.0.0.1"}},

		// The tools read all of a segment, also what is empty.
		Settings: map[string]string{"log.segment.bytes": "8388608", "message.max.bytes": "1048576"},
	}, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return err
	}
	defer b.Close(context.Background())
	if err := b.Start(t.Context()); err != nil {
		return err
	}

	client, err := kgo.NewClient(
		kgo.SeedBrokers(b.Addr()),
		kgo.AllowAutoTopicCreation(),
		kgo.ConsumeTopics("things"),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	do(client)
	return nil
}

// TestADamagedLogIsFoundAndRepaired does what a user would do: the broker refuses a damaged log, verify names the damage,
// and after repair the broker has all other records.
func TestADamagedLogIsFoundAndRepaired(t *testing.T) {
	dataDir := t.TempDir()
	runTool := func(args ...string) (string, error) {
		return runCommand(append([]string{"log", "--data-dir", dataDir}, args...)...)
	}

	err := withBroker(t, dataDir, func(client *kgo.Client) {
		for i := range 5 {
			record := &kgo.Record{Topic: "things", Value: fmt.Appendf(nil, "thing number %d", i)}
			if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Error(err)
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	output, err := runTool("verify")
	if err != nil || !strings.Contains(output, "5 record batches") || !strings.Contains(output, "nothing is damaged") {
		t.Fatalf("verifying an undamaged log: %v\n%s", err, output)
	}

	segment := filepath.Join(dataDir, "log", fmt.Sprintf("%020d.log", 0))
	damage(t, segment, "thing number 2")
	output, err = runTool("verify")
	if err == nil || !strings.Contains(output, "DAMAGED "+segment) {
		t.Fatalf("verifying a damaged log: %v\n%s", err, output)
	}
	output, err = runTool("reindex")
	if err == nil || !strings.Contains(err.Error(), "left as it is") {
		t.Fatalf("reindexing a damaged log: %v\n%s", err, output)
	}
	if err := os.RemoveAll(filepath.Join(dataDir, "index")); err != nil {
		t.Fatal(err)
	}
	err = withBroker(t, dataDir, func(*kgo.Client) {})
	if err == nil || !strings.Contains(err.Error(), "penstock log repair") {
		t.Fatalf("starting a broker over a damaged log: %v", err)
	}

	output, err = runTool("repair")
	if err == nil || !strings.Contains(err.Error(), "--yes") {
		t.Fatalf("repairing without --yes: %v\n%s", err, output)
	}
	output, err = runTool("repair", "--yes")
	if err != nil || !strings.Contains(output, "lost: offsets 2 to 2 of things-0") || !strings.Contains(output, "log/lost/") {
		t.Fatalf("repairing: %v\n%s", err, output)
	}
	if output, err = runTool("reindex"); err != nil {
		t.Fatalf("reindexing a repaired log: %v\n%s", err, output)
	}

	err = withBroker(t, dataDir, func(client *kgo.Client) {
		want := []string{"0 thing number 0", "1 thing number 1", "3 thing number 3", "4 thing number 4"}
		if got := consume(t, client, len(want)); !slices.Equal(got, want) {
			t.Errorf("after the repair there are %q", got)
		}

		output, err := runTool("verify")
		if err == nil || !strings.Contains(err.Error(), "another process uses it") {
			t.Errorf("verifying while the broker runs: %v\n%s", err, output)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// damage changes the first byte of a text in a file.
func damage(t *testing.T, file, text string) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	content[bytes.LastIndex(content, []byte(text))] ^= 0xff
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestARepairRestoresTheChangesOfTopics(t *testing.T) {
	const topicRecord, otherTopicsRecord = "things", "later-groups"
	for name, c := range map[string]struct {
		loss      string
		grows     bool
		dropIndex bool
		want      string
	}{
		"creation":          {topicRecord, false, false, "topic things had lost a change"},
		"growth":            {topicRecord, true, false, "topic things had lost a change"},
		"setting":           {otherTopicsRecord, false, false, "topic other had lost a change"},
		"without the index": {topicRecord, true, true, "warning: a change of a topic may be lost"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dataDir, ctx := t.TempDir(), t.Context()
			use := func(do func(*kgo.Client, *kadm.Client) error) {
				err := withBroker(t, dataDir, func(client *kgo.Client) {
					if err := do(client, kadm.NewClient(client)); err != nil {
						t.Error(err)
					}
				})
				if err != nil {
					t.Fatal(err)
				}
			}
			use(func(_ *kgo.Client, admin *kadm.Client) error {
				_, createErr := admin.CreateTopics(ctx, 1, 1, nil, "other", "things")
				setting := kadm.AlterConfig{Name: "penstock.transit.groups", Value: new(otherTopicsRecord)}
				_, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{setting}, "other")
				if err == nil && c.grows {
					_, err = admin.UpdatePartitions(ctx, 2, "things")
				}
				return errors.Join(createErr, err)
			})
			use(func(client *kgo.Client, _ *kadm.Client) error {
				for i := range 8 {
					client.Produce(ctx, &kgo.Record{Topic: "things", Key: fmt.Append(nil, i)}, nil)
				}
				return client.Flush(ctx)
			})
			before, _ := runCommand("log", "--data-dir", dataDir, "topics")
			damage(t, filepath.Join(dataDir, "log", fmt.Sprintf("%020d.log", 0)), c.loss)
			if c.dropIndex {
				_ = os.RemoveAll(filepath.Join(dataDir, "index"))
			}

			output, err := runCommand("log", "--data-dir", dataDir, "repair", "--yes")

			if err != nil || !strings.Contains(output, c.want) {
				t.Fatalf("repairing: %v\n%s", err, output)
			}
			if after, _ := runCommand("log", "--data-dir", dataDir, "topics"); (after == before) == c.dropIndex {
				t.Errorf("the topics were\n%s\nand are\n%s", before, after)
			}
			use(func(_ *kgo.Client, admin *kadm.Client) error {
				_, createErr := admin.CreateTopic(ctx, 1, 1, nil, "new")
				ends, err := admin.ListEndOffsets(ctx, "new")
				if end := ends["new"][0].Offset; end != 0 {
					t.Errorf("a new topic has %d records of another", end)
				}
				return errors.Join(createErr, err)
			})
		})
	}
}

func TestARepairLosesOnlyTheRecordsThatItNames(t *testing.T) {
	origin := t.TempDir()
	err := withBroker(t, origin, func(client *kgo.Client) {
		for _, value := range []string{"thing 0", "thing 1"} {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "things", Value: []byte(value)}).FirstErr(); err != nil {
				t.Error(err)
			}
		}
	})
	segment := filepath.Join("log", fmt.Sprintf("%020d.log", 0))
	content, readErr := os.ReadFile(filepath.Join(origin, segment))
	if err != nil || readErr != nil {
		t.Fatal(err, readErr)
	}

	// The frame that opens the queue is the last one before that of the topic, and no frame is shorter than the step.
	topicRecord := bytes.Index(content, []byte("things"))
	places := []int{bytes.Index(content, []byte("thing 0"))}
	for back := 40; back <= 160; back += 40 {
		places = append(places, topicRecord-back)
	}
	for _, place := range places {
		dataDir := t.TempDir()
		if err := os.CopyFS(dataDir, os.DirFS(origin)); err != nil {
			t.Fatal(err)
		}
		content[place] ^= 0xff
		if err := os.WriteFile(filepath.Join(dataDir, segment), content, 0o600); err != nil {
			t.Fatal(err)
		}
		content[place] ^= 0xff

		output, err := runCommand("log", "--data-dir", dataDir, "repair", "--yes")

		want := []string{"0 thing 0", "1 thing 1"}
		if place == places[0] {
			want = want[1:]
		}
		if err != nil || strings.Contains(output, "lost: offsets 0 to 0 of things-0") != (len(want) == 1) {
			t.Fatalf("repairing byte %d: %v\n%s", place, err, output)
		}
		err = withBroker(t, dataDir, func(client *kgo.Client) {
			if got := consume(t, client, len(want)); !slices.Equal(got, want) {
				t.Errorf("after the repair of byte %d there are %q", place, got)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// consume returns the offsets and values of the next n records.
func consume(t *testing.T, client *kgo.Client, n int) []string {
	t.Helper()
	var records []string
	for len(records) < n {
		fetches := client.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Error(err)
			return records
		}
		fetches.EachRecord(func(r *kgo.Record) { records = append(records, fmt.Sprintf("%d %s", r.Offset, r.Value)) })
	}
	return records
}

func TestLogToolsFindTheDataWhereTheServerDoes(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "elsewhere")
	t.Setenv("PENSTOCK_DATA_DIR", dir)

	if _, err := runCommand("log", "verify"); err == nil || !strings.Contains(err.Error(), dir) {
		t.Errorf("got %v, want an error about %s", err, dir)
	}
}
