package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// These tests check the calls on which a source with a replication slot depends, and their order.

// slotSource is a connector that sends only positions, and writes down the calls that it gets.
type slotSource struct {
	t      *testing.T
	server *testenv.Penstock
	name   string
	file   string
}

func createSlotSource(t *testing.T, s *testenv.Penstock, name string, extra config) slotSource {
	t.Helper()
	source := slotSource{t: t, server: s, name: name, file: filepath.Join(s.Dir, name+".calls")}
	cfg := config{"connector.class": "slot-source", "calls": source.file}
	maps.Copy(cfg, extra)

	if a := post(t, s, name, cfg); a.code != 201 {
		t.Fatalf("creating %s: %s", name, a.body)
	}
	return source
}

func (s slotSource) calls() []string {
	lines := strings.Split(readFile(s.t, s.file), "\n")
	return lines[:len(lines)-1]
}

// await waits until the source has got a call so many times, and returns the number of the last one.
func (s slotSource) await(name string, times int) (number int) {
	s.t.Helper()
	testenv.Eventually(s.t, time.Minute, fmt.Sprintf("%s has got %s %d times", s.name, name, times), func() bool {
		calls := slices.DeleteFunc(s.calls(), func(call string) bool { return !strings.HasPrefix(call, name+" ") })
		if len(calls) < times {
			return false
		}
		number, _ = strconv.Atoi(strings.TrimPrefix(calls[len(calls)-1], name+" "))
		return true
	})
	return number
}

func (s slotSource) storedOffset() int {
	var stored struct {
		Offsets []struct{ Offset struct{ N int } }
	}
	call(s.t, s.server, "GET", "/connectors/"+s.name+"/offsets", "").into(s.t, &stored)
	if len(stored.Offsets) == 0 {
		return 0
	}
	return stored.Offsets[0].Offset.N
}

// expectHandOver checks that each task was told of its last position before it was closed, and that the next one was
// opened after that, at this position.
func (s slotSource) expectHandOver() {
	s.t.Helper()
	calls := s.calls()
	for i := 1; i < len(calls); i++ {
		name, number, _ := strings.Cut(calls[i], " ")
		before := map[string]string{"open": "close ", "close": "ack "}[name]
		if before != "" && calls[i-1] != before+number && calls[i-1] != "open "+number {
			s.t.Errorf("%q comes after %q, want it after %q", calls[i], calls[i-1], before+number)
		}
	}
}

func TestPositionsWithoutRecordsAreStoredAndThenAcknowledged(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	for _, boundary := range []string{"", "poll", "interval", "connector"} {
		t.Run("transaction.boundary="+boundary, func(t *testing.T) {
			t.Parallel()
			s, extra := newServer(t, "checker"), config{}
			if boundary != "" {
				add(t, filepath.Join(s.Dir, "penstock.properties"), "exactly.once.source.support=enabled\n")
				extra = config{"exactly.once.support": "required", "transaction.boundary": boundary}
			}
			s.Start(t)

			source := createSlotSource(t, s, "in", extra)
			for times := 1; times <= 4; times++ {
				if acknowledged, stored := source.await("ack", times), source.storedOffset(); acknowledged > stored {
					t.Errorf("position %d is acknowledged, but only %d is stored", acknowledged, stored)
				}
			}

			expect(t, s, "POST /connectors/in/tasks/0/restart", 204)
			source.await("open", 2)
			if err := s.Stop(); err != nil {
				t.Fatal(err)
			}
			source.await("close", 2)
			source.expectHandOver()
		})
	}
}

func TestSourceIsClosedBeforeItsNextVersionOpensAndReportsWhilePaused(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := newServer(t, "checker")
	original := filepath.Join(s.PluginPath, "penstock-connector-checker")
	newer := strings.ReplaceAll(readFile(t, original), "1.0.0", "2.1.0") // this saves building another binary
	s.Start(t)
	source := createSlotSource(t, s, "in", nil)
	source.await("ack", 1)

	if err := os.WriteFile(original+"-2.1.0", []byte(newer), 0o755); err != nil {
		t.Fatal(err)
	}
	expect(t, s, `PATCH /connectors/in/config {"connector.plugin.version":"2.1.0"}`, 200)
	awaitAnswer(t, s, "/connectors/in/tasks/0/status", `"version":"2.1.0"`)
	source.await("open", 2)
	source.expectHandOver()

	expect(t, s, "PUT /connectors/in/pause", 202)
	awaitTask(t, s, "in", time.Minute, "PAUSED")
	testenv.Eventually(t, time.Minute, "the task reports after more positions than the worker can queue", func() bool {
		_, rest, _ := strings.Cut(call(t, s, "GET", "/metrics", "").body, `metric="reports",target="",task="0"} `)
		line, _, _ := strings.Cut(rest, "\n")
		reports, _ := strconv.Atoi(line)
		return reports > 60
	})
	write(t, source.file+".activity", "the log grows")
	awaitAnswer(t, s, "/connectors/in/tasks/0/status", "the log grows")
	if calls := strings.Join(source.calls(), "\n"); strings.Count(calls, "close") != 1 {
		t.Errorf("the paused task was closed:\n%s", calls)
	}

	expect(t, s, "PUT /connectors/in/resume", 202)
	testenv.Eventually(t, time.Minute, "the task has caught up", func() bool { return source.await("ack", 1) > 60 })
}

func TestSourceCleansUpOnlyWhenAUserDeletesIt(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := newServer(t, "checker")
	secrets := filepath.Join(s.Dir, "secrets.properties")
	write(t, secrets, "label=resolved\n")
	add(t, filepath.Join(s.Dir, "penstock.properties"), "config.providers=file\n"+
		"config.providers.file.class=FileConfigProvider\nconfig.providers.file.param.allowed.paths="+secrets+"\n")
	s.Start(t)
	cleanups := func(source slotSource) []string {
		return slices.DeleteFunc(source.calls(), func(call string) bool { return !strings.HasPrefix(call, "delete") })
	}

	for _, state := range []string{"RUNNING", "PAUSED", "STOPPED"} {
		source := createSlotSource(t, s, state, config{"label": "first"})
		source.await("ack", 1)
		expect(t, s, "PATCH /connectors/"+state+`/config {"label":"${file:`+secrets+`:label}"}`, 200)
		source.await("open", 2)
		switch state {
		case "PAUSED":
			expect(t, s, "PUT /connectors/PAUSED/pause", 202)
			awaitTask(t, s, state, time.Minute, state)
		case "STOPPED":
			expect(t, s, "PUT /connectors/STOPPED/stop", 204)
			source.await("close", 2)
		}

		expect(t, s, "DELETE /connectors/"+state, 204)

		want := fmt.Sprintf(`delete resolved {"n":%d}`, source.await("close", 2))
		if calls := source.calls(); len(cleanups(source)) != 1 || calls[len(calls)-1] != want {
			t.Errorf("a connector that is %s got the calls %q, want %q once, at the end", state, calls, want)
		}
		expect(t, s, "GET /connectors/"+state, 404)
	}

	failed := createSlotSource(t, s, "failed", config{"fail": "true"})
	awaitTask(t, s, "failed", time.Minute, "FAILED")
	expect(t, s, "DELETE /connectors/failed", 204)
	if len(cleanups(failed)) != 1 {
		t.Errorf("a failed connector got the calls %q", failed.calls())
	}
}

func TestDeletionSaysWhatASourceLeavesBehind(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "checker")
	sh := newShell(t, s.REST, s.Broker)
	url := " --yes --url " + s.REST

	createSlotSource(t, s, "gone", config{"gone": "true"})
	expect(t, s, "DELETE /connectors/gone", 200, "is deleted", "drop the slot by hand")
	expect(t, s, "GET /connectors/gone", 404)
	if !strings.Contains(s.Log(), "drop the slot by hand") {
		t.Error("the log does not say what is left")
	}

	createSlotSource(t, s, "gone", config{"gone": "true"})
	sh.expect(1, "connector delete gone"+url, "deleted", "drop the slot by hand")

	database := config{"database.hostname": "db", "database.dbname": "shop", "topic.prefix": "Shop-1"}
	old := createSlotSource(t, s, "old", database)
	database["topic.prefix"], database["slot.name"], database["database.port"] = "other", "shop_1", "5432"
	renamed := createSlotSource(t, s, "renamed", database)
	expect(t, s, "DELETE /connectors/old", 200, "another connector has the same replication slot")
	sh.expect(0, "connector delete renamed --keep-resources"+url, "deleted")

	if calls := strings.Join(slices.Concat(old.calls(), renamed.calls()), "\n"); strings.Contains(calls, "delete") {
		t.Errorf("a slot that is still needed was dropped:\n%s", calls)
	}
}
