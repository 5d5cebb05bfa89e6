package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestTopicShrinksUnderAPipeline closes partitions between a running source and a running sink, and then makes the topic a
// transit topic.
func TestTopicShrinksUnderAPipeline(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := newServer(t, "file")
	add(t, filepath.Join(s.Dir, "penstock.properties"), "broker.log.transit.check.interval.ms=100\n")
	s.Start(t)
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "topic create lines --partitions 2")
	sh.expect(0, "topic alter lines --partitions 4 --yes")

	// The lines are so long that the source goes round all partitions.
	write(t, sh.path("in"), "")
	written := 0
	passLines := func() {
		var lines strings.Builder
		for range 8 {
			written++
			fmt.Fprintf(&lines, "line %d %s\n", written, strings.Repeat("x", 64<<10))
		}
		add(t, sh.path("in"), lines.String())
		testenv.Eventually(t, time.Minute, "the sink has all lines", func() bool {
			out := readFile(t, sh.path("out"))
			for n := 1; n <= written; n++ {
				if !strings.Contains(out, fmt.Sprintf("line %d ", n)) {
					return false
				}
			}
			return true
		})
	}
	s.Create(t, "in", fileSource(sh.path("in"), "lines"))
	s.Create(t, "out", fileSink(sh.path("out"), "lines"))
	passLines()

	sh.expect(4, "topic alter lines --write-partitions 1 --yes", "partitions 1 to 3", "75% of all keys", "written there: 1", "--force")
	sh.expect(0, "topic alter lines --write-partitions 1 --force --dry-run", "would be altered")
	sh.expect(0, "topic describe lines", "0 0-1", "1 2-3", "penstock.write.partitions -1")
	sh.expect(0, "topic alter lines --write-partitions 1 --force --yes")
	sh.withInput("refused\n").expect(4, "topic produce lines --partition 3", "may be closed")
	passLines()

	atStart := kadm.OffsetsList{{Topic: "lines", LeaderEpoch: -1}}.Offsets()
	if err := kadm.NewClient(client(t, s)).CommitAllOffsets(t.Context(), "idle", atStart); err != nil {
		t.Fatal(err)
	}
	sh.await("group describe connect-out", "lag: 0")
	sh.expect(4, "topic alter lines --read-partitions 1 --yes", `group "idle" has not drained partition 1`, "(--force)")
	sh.expect(4, "topic alter lines --transit-groups connect-out --yes", "not named", "idle")
	sh.expect(0, "group delete idle --yes")
	sh.expect(0, "topic alter lines --read-partitions 1 --transit-groups connect-out --yes")
	passLines()
	sh.expect(0, "topic describe lines", "open", "closed for reading", "TRANSIT GROUP")
	sh.await("topic describe lines -o json", `"held_records": 0`)
	testenv.Eventually(t, time.Minute, "the topic is empty", func() bool {
		return !strings.Contains(sh.expect(0, "topic describe lines -o json"), `"start_offset": 0`)
	})

	sh.expect(4, "connector delete out --yes", "transit topics", "lines")
	sh.expect(0, "topic alter lines --delete-config penstock.transit.groups --yes")
	sh.expect(0, "connector delete out --yes")

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	sh.expect(0, "log topics --data-dir "+filepath.Join(s.Dir, "data"), "lines 1 2-3", " 1 1 -")
}

func TestTopicCommandsCountShareGroups(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "topic create jobs --partitions 2")
	sh.withInput("a\nb\nc\n").expect(0, "topic produce jobs --partition 1")
	reset := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	reset.GroupID = "workers"
	reset.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic:      "jobs",
		Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: 1, StartOffset: 1}},
	}}
	if _, err := reset.RequestWith(t.Context(), client(t, s)); err != nil {
		t.Fatal(err)
	}

	sh.expect(4, "topic alter jobs --transit-groups other --yes", "not named", "workers")
	sh.expect(0, "topic alter jobs --transit-groups workers --write-partitions 1 --force --yes")
	sh.expect(0, "topic describe jobs", "workers 2")
	sh.expect(4, "topic alter jobs --read-partitions 1 --dry-run", `group "workers" has not drained partition 1`)
}

func TestPartitionsOfACompactedTopicChangeOnlyByForce(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "topic create table --partitions 2 --config cleanup.policy=compact")
	record := &kgo.Record{Topic: "table", Key: []byte("k"), Partition: 1}
	if err := client(t, s, kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), record).FirstErr(); err != nil {
		t.Fatal(err)
	}

	sh.expect(4, "topic alter table --partitions 3 --yes", "it is compacted", "--force")
	sh.expect(0, "topic alter table --write-partitions 1 --force --yes", "it is compacted")
	sh.expect(4, "topic alter table --read-partitions 1 --yes", "needs the keys in partition 1", "--force")
	sh.expect(0, "topic alter table --read-partitions 1 --force --yes")
}

// TestSinkTaskStartsAfterPartitionsWereHidden has the leader of a sink's group assign partitions that a new task can't see.
func TestSinkTaskStartsAfterPartitionsWereHidden(t *testing.T) {
	tier.In(t, tier.Clients)
	s := server(t, "file")
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "topic create lines --partitions 6")
	sink := fileSink(sh.path("out"), "lines")
	sink["tasks.max"] = "2"
	s.Create(t, "out", sink)
	passRecords := func(partitions int32) {
		for partition := range partitions {
			produce(t, s, &kgo.Record{Topic: "lines", Partition: partition, Value: []byte("v")})
		}
		sh.await("group describe connect-out", "State: Stable, members: 2, lag: 0")
	}
	passRecords(6)

	for task := range 2 { // one of them does not lead the group
		sh.expect(0, "topic alter lines --write-partitions 2 --force --yes")
		sh.expect(0, "topic alter lines --read-partitions 2 --yes")
		sh.expect(0, fmt.Sprint("connector restart out --wait 1m --task ", task))
		passRecords(2)

		sh.expect(0, "topic alter lines --read-partitions -1 --write-partitions -1 --yes")
		passRecords(6)
	}

	if lines := strings.Count(readFile(t, sh.path("out")), "\n"); lines < 6+2*(2+6) {
		t.Errorf("the sink has written %d lines", lines)
	}
}
