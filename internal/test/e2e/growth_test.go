package e2e

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const (
	growthTopic      = "growing"
	partitionsBefore = 4
	partitionsAfter  = 64
	growthRate       = 10_000 // records a second
)

// TestGrowthSkipsNothing lets a topic grow under load. Four kinds of clients consume it, each from "earliest" and from
// "latest". Two of them also do so in share groups, from "latest".
func TestGrowthSkipsNothing(t *testing.T) {
	tier.In(t, tier.Clients)
	for _, f := range growUnderLoad(t) {
		if f.skipped > 0 || f.misplaced > 0 {
			t.Errorf("%s has skipped %d records, and got %d out of order", f.name, f.skipped, f.misplaced)
		}
	}
}

// TestGrowthSkipsRecordsWithoutSeeding shows that the test above can fail, and what seeding is for.
func TestGrowthSkipsRecordsWithoutSeeding(t *testing.T) {
	tier.In(t, tier.Clients)
	file := filepath.Join(t.TempDir(), "penstock.properties")
	write(t, file, "broker.partition.growth.seed.offsets=false\n")

	var skipped int64
	for _, f := range growUnderLoad(t, "--config", file) {
		if skipped += f.skipped; f.skipped > 0 && !f.startsAtLatest {
			t.Errorf("%s has skipped %d records", f.name, f.skipped)
		}
	}

	if skipped == 0 {
		t.Error("no consumer has skipped a record")
	}
}

// growUnderLoad returns what the consumers have got when all of them are at the end of the grown topic.
func growUnderLoad(t *testing.T, brokerArgs ...string) []*follower {
	b := testenv.NewBroker(t, brokerArgs...)
	b.Start(t)
	producer := clientOfBroker(t, b, kgo.DefaultProduceTopic(growthTopic), kgo.MetadataMinAge(10*time.Millisecond))
	admin := kadm.NewClient(producer)
	if _, err := admin.CreateTopic(t.Context(), partitionsBefore, 1, nil, growthTopic); err != nil {
		t.Fatal(err)
	}

	followers, stopFollowers := startFollowers(t, b)
	defer stopFollowers()
	awaitAll := func(what string, condition func(*follower) bool) {
		for _, f := range followers {
			testenv.Eventually(t, 2*time.Minute, f.name+" "+what, func() bool {
				f.mu.Lock()
				defer f.mu.Unlock()
				return condition(f)
			})
		}
	}
	load := startGrowthLoad(producer)
	defer load.stop()
	awaitAll("reads all partitions", func(f *follower) bool { return len(f.next) == partitionsBefore && f.records > 3*growthRate })

	answers, err := admin.UpdatePartitions(t.Context(), partitionsAfter, growthTopic)
	if err := cmp.Or(err, answers.Error()); err != nil {
		t.Fatal(err)
	}
	producer.ForceMetadataRefresh()
	awaitAll("reads the new partitions", func(f *follower) bool { return len(f.next) == partitionsAfter })

	load.stop()
	t.Logf("%d records were acknowledged, %.0f a second", load.records, load.rate)
	if load.err != nil || load.rate < 0.95*growthRate || len(load.ends) != partitionsAfter {
		t.Fatalf("the producer has not kept up, or has only used %d partitions (%v)", len(load.ends), load.err)
	}
	awaitAll("is at the end", func(f *follower) bool {
		for partition, end := range load.ends {
			if f.next[partition] != end {
				return false
			}
		}
		return true
	})

	stopFollowers()
	for _, f := range followers {
		t.Logf("%-20s %d records, %d skipped, %d out of order, %d again", f.name, f.records, f.skipped, f.misplaced, f.repeated)
	}
	return followers
}

func clientOfBroker(t *testing.T, b *testenv.Broker, opts ...kgo.Opt) *kgo.Client {
	return client(t, &testenv.Penstock{Broker: b.Addr}, opts...)
}

// growthLoad produces records whose keys and values are rising numbers. Its fields may be read after stop.
type growthLoad struct {
	stop    func()
	ends    map[int32]int64 // the offset after the last acknowledged record of each partition
	records int64
	rate    float64
	err     error
}

func startGrowthLoad(producer *kgo.Client) *growthLoad {
	l := &growthLoad{ends: map[int32]int64{}}
	acknowledge := func(r *kgo.Record, err error) { // the producer calls it for one record at a time
		l.ends[r.Partition], l.records, l.err = r.Offset+1, l.records+1, cmp.Or(l.err, err)
	}

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	l.stop = func() { cancel(); running.Wait() }
	running.Go(func() {
		began := time.Now()
		ticker := time.NewTicker(5 * time.Millisecond)
		defer ticker.Stop()
		for n := int64(1); ctx.Err() == nil; <-ticker.C {
			for due := int64(time.Since(began).Seconds() * growthRate); n <= due; n++ {
				number := strconv.AppendInt(nil, n, 10)
				producer.Produce(context.Background(), &kgo.Record{Key: number, Value: number}, acknowledge)
			}
		}

		flushing, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if producer.Flush(flushing) == nil {
			l.rate = float64(l.records) / time.Since(began).Seconds()
		}
	})
	return l
}

// follower checks what one consumer gets.
type follower struct {
	name           string
	startsAtLatest bool

	mu          sync.Mutex
	next        map[int32]int64 // offsets, by partition
	lastNumbers map[int32]int64

	records, skipped, misplaced int64
	repeated                    int64 // after a rebalance, which is allowed
}

func (f *follower) see(partition int32, offset, number int64) {
	f.mu.Lock()
	defer f.mu.Unlock()

	next, hasBegun := f.next[partition]
	if !hasBegun && f.startsAtLatest && partition < partitionsBefore {
		next = offset
	}
	if offset < next {
		f.repeated++
		return
	}

	f.records++
	f.skipped += offset - next
	if number <= f.lastNumbers[partition] {
		f.misplaced++
	}
	f.next[partition], f.lastNumbers[partition] = offset+1, number
}

// startFollowers starts the consumers, each in a group of its own. All of them look for new partitions every two seconds.
func startFollowers(t *testing.T, b *testenv.Broker) (followers []*follower, stop func()) {
	py, err := testenv.Python("confluent_kafka")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	testdata := filepath.Join(testenv.Root(), "internal/test/e2e/testdata")
	sarama := saramaProgram(ctx, t)

	var running sync.WaitGroup
	for _, start := range []string{"earliest", "latest", "share"} {
		add := func(kind string) (f *follower, args []string) {
			f = &follower{name: kind + "-" + start, startsAtLatest: start != "earliest"}
			f.next, f.lastNumbers = map[int32]int64{}, map[int32]int64{}
			followers = append(followers, f)
			return f, []string{b.Addr, growthTopic, f.name, start}
		}

		java, args := add("java")
		javaCommand := testenv.KafkaTool(ctx, t, filepath.Join(testdata, "java/Follow.java"), args...)
		running.Go(func() { java.followProgram(ctx, t, javaCommand) })

		franz, _ := add("franz-go")
		consumer := clientOfBroker(t, b, append(groupOptions(franz.name, start),
			kgo.ConsumeTopics(growthTopic), kgo.MetadataMinAge(time.Second), kgo.MetadataMaxAge(2*time.Second))...)
		running.Go(func() { franz.followFranzGo(ctx, consumer) })
		if start == "share" {
			continue
		}

		librdkafka, args := add("librdkafka")
		pythonCommand := exec.CommandContext(ctx, py, append([]string{filepath.Join(testdata, "python/follow.py")}, args...)...)
		running.Go(func() { librdkafka.followProgram(ctx, t, pythonCommand) })

		inGo, args := add("sarama")
		saramaCommand := sarama(append([]string{"follow"}, args...)...)
		running.Go(func() { inGo.followProgram(ctx, t, saramaCommand) })
	}
	return followers, func() { cancel(); running.Wait() }
}

// followProgram runs a program that prints partition, offset and value of each record, until ctx kills it.
func (f *follower) followProgram(ctx context.Context, t *testing.T, cmd *exec.Cmd) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err = cmp.Or(err, cmd.Start()); err != nil {
		t.Errorf("starting %s: %v", f.name, err)
		return
	}

	for lines := bufio.NewScanner(stdout); lines.Scan() && ctx.Err() == nil; {
		var partition int32
		var offset, number int64
		if _, err := fmt.Sscan(lines.Text(), &partition, &offset, &number); err != nil {
			t.Errorf("%s has printed %q", f.name, lines.Text())
			continue
		}
		f.see(partition, offset, number)
	}
	if err := cmd.Wait(); ctx.Err() == nil {
		t.Errorf("%s has ended: %v\n%s", f.name, err, stderr.String())
	}
}

func groupOptions(group, start string) []kgo.Opt {
	switch start {
	case "share":
		return []kgo.Opt{kgo.ShareGroup(group)}
	case "latest":
		return []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())}
	}
	return []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}
}

func (f *follower) followFranzGo(ctx context.Context, consumer *kgo.Client) {
	for ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			number, _ := strconv.ParseInt(string(r.Value), 10, 64) // 0 counts as out of order
			f.see(r.Partition, r.Offset, number)
		})
	}
}
