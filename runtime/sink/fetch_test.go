package sink

import (
	"bytes"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/kafkatest"
)

// fetchError returns the answer to a poll that failed. An empty topic stands for an error of the group.
func fetchError(topic string, err error) kgo.Fetches {
	return kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: topic, Partitions: []kgo.FetchPartition{{Err: err}}}}}}
}

func newTaskWithLog(log *bytes.Buffer) *Task {
	return &Task{cfg: Config{Group: "connect-out", Log: slog.New(slog.NewTextHandler(log, nil))}}
}

func TestTransientFetchErrorsAreLoggedOnceUntilFetchesWork(t *testing.T) {
	refused := &kgo.ErrGroupSession{
		Err: &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)},
	}
	var log bytes.Buffer
	task := newTaskWithLog(&log)
	checkLog := func(text string, want int) {
		t.Helper()
		if got := strings.Count(log.String(), text); got != want {
			t.Errorf("%q is %d times in the log, want %d:\n%s", text, got, want, log.String())
		}
	}

	for range 3 {
		if err := task.checkFetchErrors(t.Context(), fetchError("", refused)); err != nil {
			t.Fatalf("the task fails with %v", err)
		}
	}
	checkLog("level=WARN", 1)
	checkLog("consumer group connect-out: unable to join group session: dial", 1)

	task.noteFetchSuccess()
	task.noteFetchSuccess()
	checkLog("reading again", 1)

	if err := task.checkFetchErrors(t.Context(), fetchError("lines", kerr.NotLeaderForPartition)); err != nil {
		t.Errorf("the task fails with %v", err)
	}
	checkLog("level=WARN", 2)
}

func TestFetchErrorsThatNeedSomebodyToActFailTheTask(t *testing.T) {
	for _, c := range []struct {
		name   string
		topic  string
		err    error
		prefix string
	}{
		{"forbidden group", "", &kgo.ErrGroupSession{Err: kerr.GroupAuthorizationFailed}, "consumer group connect-out: "},
		{"forbidden topic", "lines", kerr.TopicAuthorizationFailed, "reading topic lines, partition 0: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log bytes.Buffer
			err := newTaskWithLog(&log).checkFetchErrors(t.Context(), fetchError(c.topic, c.err))
			if err == nil || !strings.HasPrefix(err.Error(), c.prefix) {
				t.Errorf("got %v, want an error that begins with %q", err, c.prefix)
			}
		})
	}
}

func TestFetchFailureEndsWithoutRecordsIfTheBrokerAnswers(t *testing.T) {
	cluster, clients := kafkatest.NewCluster(t)
	client, err := clients.Raw("test")
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	task := newTaskWithLog(&bytes.Buffer{})
	task.client = client
	isReportedAt := func(now time.Time) bool {
		task.noteFetchFailure(kerr.NotLeaderForPartition)
		task.expireFetchFailure(t.Context(), now)
		return task.waits.Longest().For != ""
	}

	if !isReportedAt(time.Now()) {
		t.Error("a recent failure is not reported")
	}
	if isReportedAt(time.Now().Add(time.Hour)) {
		t.Error("an old failure is reported although the broker answers")
	}
	cluster.Close()
	if !isReportedAt(time.Now().Add(time.Hour)) {
		t.Error("the failure is not reported although the broker is away")
	}
}

func TestATopicWithAnotherIDEndsTheTask(t *testing.T) {
	converter := recordConverter{topicIDs: map[string][16]byte{}}

	for i, c := range []struct {
		topic   string
		id      byte
		isError bool
	}{{"a", 1, false}, {"b", 2, false}, {"a", 0, false}, {"a", 1, false}, {"a", 3, true}} {
		err := converter.noteTopicIDs(kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: c.topic, TopicID: [16]byte{c.id}}}}})

		if (err != nil) != c.isError {
			t.Errorf("fetch %d: got %v", i, err)
		}
	}
}
