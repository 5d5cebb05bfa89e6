package policy

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestLogNamesWhatIsKnownOfTheOrigin(t *testing.T) {
	cfg := map[string]string{
		"errors.tolerance":            "all",
		"errors.log.enable":           "true",
		"errors.log.include.messages": "true",
	}
	for name, test := range map[string]struct {
		origin connectapi.Origin
		want   string
	}{
		"sink":   {connectapi.Origin{Topic: "t", Partition: 2, Offset: 7}, "topic=t partition=2 offset=7\n"},
		"source": {connectapi.Origin{Topic: "t", Offset: -1}, "topic=t\n"},
	} {
		var out bytes.Buffer
		p := New(cfg, slog.New(slog.NewTextHandler(&out, nil)), NewMetrics(prometheus.NewRegistry()), "c", "0")

		if err := p.Handle(ValueConverter, test.origin, errors.New("bad value")); err != nil {
			t.Errorf("%s: the record is not skipped: %v", name, err)
		}

		if !strings.HasSuffix(out.String(), test.want) {
			t.Errorf("%s: the log has %q, want %q at its end", name, out.String(), test.want)
		}
	}
}

func TestLongReasonIsCutAtAWord(t *testing.T) {
	for reason, want := range map[string]string{
		"short": ": short. To see",
		strings.Repeat("retention ", maxReasonBytes): " retention […]. To see",
		strings.Repeat("€", 400):                     "€ […]. To see",
	} {
		cfg := map[string]string{"errors.tolerance": "all"}
		p := New(cfg, slog.New(slog.DiscardHandler), NewMetrics(prometheus.NewRegistry()), "c", "0")

		if err := p.Handle(TaskPut, connectapi.Origin{}, errors.New(reason)); err != nil {
			t.Fatal(err)
		}

		if !strings.Contains(p.Skipped(), want) {
			t.Errorf("the warning %q lacks %q", p.Skipped(), want)
		}
	}
}

func TestRecordIsLoggedAsTheKeysSay(t *testing.T) {
	record := &kgo.Record{
		Value:   append([]byte("\xffé"), strings.Repeat("x", 5000)...),
		Headers: []kgo.RecordHeader{{Key: "from", Value: []byte("shop")}},
	}
	for _, test := range []struct {
		tolerance, enable, include string
		hasLine, hasContent        bool
	}{
		{tolerance: "none", include: "true"},
		{tolerance: "none", enable: "true", hasLine: true},
		{tolerance: "none", enable: "true", include: "true", hasLine: true, hasContent: true},
		{tolerance: "all", hasLine: true},
		{tolerance: "all", include: "true", hasLine: true, hasContent: true},
	} {
		var out bytes.Buffer
		cfg := map[string]string{"errors.tolerance": test.tolerance, "errors.log.enable": test.enable, LogContentKey: test.include}
		p := New(cfg, slog.New(slog.NewTextHandler(&out, nil)), NewMetrics(prometheus.NewRegistry()), "c", "0")

		_ = p.Handle(TaskPut, connectapi.Origin{}, errors.New("bad value"), p.Content(record)...)

		line := out.String()
		hasContent := strings.Contains(line, `key=null value="\\xfféxx`) &&
			strings.Contains(line, `x [and 4006 bytes more]" headers="from=shop"`)
		if (line != "") != test.hasLine || hasContent != test.hasContent {
			t.Errorf("%+v: the log has %q", test, line)
		}
	}
}

func TestOnlyTheListedRecordIsSkipped(t *testing.T) {
	listed := kgo.Record{Topic: "a.b", Partition: 1, Offset: 7, Timestamp: time.UnixMilli(1000)}
	cfg := map[string]string{SkipRecordsKey: "other:0:0@-1, " + IDOf(&listed).String()}
	p := New(cfg, slog.New(slog.DiscardHandler), NewMetrics(prometheus.NewRegistry()), "c", "0")

	if !p.SkipIfListed(&listed) {
		t.Error("the listed record is not skipped")
	}
	for name, change := range map[string]func(*kgo.Record){
		"topic":     func(r *kgo.Record) { r.Topic = "other" },
		"partition": func(r *kgo.Record) { r.Partition = 0 },
		"offset":    func(r *kgo.Record) { r.Offset++ },
		"timestamp": func(r *kgo.Record) { r.Timestamp = time.UnixMilli(2000) },
	} {
		other := listed
		change(&other)
		if p.SkipIfListed(&other) {
			t.Errorf("a record with another %s is skipped", name)
		}
	}
}

func TestFloodOfFailuresIsLoggedAsRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := map[string]string{"errors.tolerance": "all", LogContentKey: "true"}
		var out bytes.Buffer
		p := New(cfg, slog.New(slog.NewTextHandler(&out, nil)), NewMetrics(prometheus.NewRegistry()), "c", "0")

		for offset := range int64(5000) {
			if offset != 2000 && offset != 2002 {
				_ = p.Handle(ValueConverter, connectapi.Origin{Topic: "t", Offset: offset}, errors.New("bad"), "value", "v")
			}
		}
		time.Sleep(floodInterval) // of the test's own clock
		synctest.Wait()

		if got := strings.Count(out.String(), " value=v"); got != detailedLinesAtOnce {
			t.Errorf("%d lines have content", got)
		}
		if want := "count=3998 topic=t partition=0 offsets=1000-1999,2001,2003-4999 "; !strings.Contains(out.String(), want) {
			t.Errorf("the log ends with %s, want %s", out.String()[out.Len()-300:], want)
		}
	})
}

func TestRetriesAlwaysPause(t *testing.T) {
	for _, delay := range []string{"0", "1", "99", "-1", "9223372036854775807"} {
		if retry := retryOf(map[string]string{retryMaxDelayKey: delay}); retry.MaxDelay < 100*time.Millisecond {
			t.Errorf("with %s, pauses take %v at most", delay, retry.MaxDelay)
		}
	}
}

func TestHugeErrorIsShortenedInTheLog(t *testing.T) {
	var log strings.Builder
	cfg := map[string]string{"errors.tolerance": "all"}
	p := New(cfg, slog.New(slog.NewTextHandler(&log, nil)), NewMetrics(prometheus.NewRegistry()), "c", "0")

	_ = p.Handle(TaskPut, connectapi.Origin{}, errors.New("field "+strings.Repeat("x", 1<<20)+" is missing"))

	if log.Len() > 5000 || !strings.Contains(log.String(), "x is missing") {
		t.Errorf("the log has %d bytes: %.200s", log.Len(), log.String())
	}
}
