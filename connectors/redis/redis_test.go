package redis

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:norace What these tests check runs in other processes, or on one goroutine.
//tier:full These tests need Redis.

const updatePages = "go test ./connectors/redis -run Pages -update"

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// server is a running server with a client.
type server struct {
	*testenv.Redis
	client *goredis.Client
	t      testing.TB
}

func startServer(t testing.TB, flavor string, args ...string) *server {
	s := &server{Redis: testenv.StartRedis(t, flavor, args...), t: t}
	s.client = goredis.NewClient(&goredis.Options{Addr: s.Addr(), Protocol: 2})
	t.Cleanup(func() { s.client.Close() })
	return s
}

// config returns the settings for the server, and more in pairs.
func (s *server) config(pairs ...string) map[string]string {
	config := map[string]string{"redis.uri": "redis://" + s.Addr()}
	for i := 0; i < len(pairs); i += 2 {
		config[pairs[i]] = pairs[i+1]
	}
	return config
}

// rows returns the hashes or JSON objects whose keys begin with a table's name.
func (s *server) rows(table string) (rows []map[string]string) {
	ctx := s.t.Context()
	keys, err := s.client.Keys(ctx, table+":*").Result()
	must(s.t, err)

	for _, key := range keys {
		row, err := s.client.HGetAll(ctx, key).Result()
		if err != nil {
			var object map[string]any
			decoder := json.NewDecoder(strings.NewReader(s.client.Get(ctx, key).Val()))
			decoder.UseNumber()
			must(s.t, decoder.Decode(&object))

			row = map[string]string{}
			for name, value := range object {
				row[name] = fmt.Sprint(value)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

func plugin(t *testing.T) string {
	bin, err := testenv.Build("redis")
	must(t, err)
	return bin + "/plugins/penstock-connector-redis"
}

func text(s string) connectapi.Value { return connectapi.NewValue(connectapi.StringSchema, []byte(s)) }

func TestPagesListTheKeys(t *testing.T) {
	keypage.CompareConnector(t, Sink, updatePages)
	keypage.CompareConnector(t, StreamSource, updatePages)
}

//tier:long It runs a hand-written connector with real servers.
func TestDifferentRowsGetDifferentKeys(t *testing.T) {
	r := newRow(connectapi.NewStruct("").Field("a", connectapi.StringSchema).Field("b", connectapi.StringSchema).MustBuild())
	for parts, want := range map[[2]string]string{
		{"x", "y"}:     "t:x:y",
		{"x:y", "z"}:   "t:x%3Ay:z",
		{"x", "y:z"}:   "t:x:y:z",
		{"x%3Ay", "z"}: "t:x%253Ay:z",
		{"", ""}:       "t::",
	} {
		must(t, r.read(connectapi.AppendString(connectapi.AppendString(nil, parts[0]), parts[1])))
		if got := r.key("t:", ":", []int{0, 1}); got != want {
			t.Errorf("the key of %q is %s, want %s", parts, got, want)
		}
	}
}

func TestAcceptance(t *testing.T) {
	tier.In(t, tier.Full)
	runAcceptance(t, startServer(t, "redis"))
}

func TestValkey(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := startServer(t, "valkey")
	runAcceptance(t, s)
	runReplicaModel(t, s)
}

func runAcceptance(t *testing.T, s *server) {
	t.Run("sink", func(t *testing.T) {
		acceptance.Run(t, acceptance.Sink{
			Binary:    plugin(t),
			Connector: "redis-sink",
			Config:    s.config("redis.type", "STRING"),
			Wrong:     s.config("redis.type", "LIST", "redis.keyspace", ""),
			WrongKey:  "redis.keyspace",
			Record:    func(i int) (key, value connectapi.Value) { return text(fmt.Sprint(i)), text(acceptance.RecordText(i)) },
			Bad:       func() (key, value connectapi.Value) { return key, text("without a key") },
			Check: func(t *testing.T, n int) {
				for i := range n {
					if got := s.client.Get(t.Context(), fmt.Sprint("acceptance:", i)).Val(); got != acceptance.RecordText(i) {
						t.Fatalf("record %d is %q", i, got)
					}
				}
			},
		})
	})

	t.Run("table", func(t *testing.T) {
		acceptance.Run(t, acceptance.Table{
			Binary:    plugin(t),
			Connector: "redis-sink",
			Config:    s.config("redis.type", "HASH"),
			Rows: func(_ *testing.T, topic string) (rows []acceptance.Row) {
				for _, row := range s.rows(topic) {
					rows = append(rows, row)
				}
				return rows
			},
		})
	})

	t.Run("source", func(t *testing.T) {
		must(t, s.client.Set(t.Context(), "text", "no stream", 0).Err())
		acceptance.Run(t, acceptance.Source{
			Binary:    plugin(t),
			Connector: "redis-stream-source",
			Config:    s.config("redis.stream.name", "events", "batch.size", "7"),
			Wrong:     s.config("redis.stream.name", "text"),
			WrongKey:  "redis.stream.name",
			Produce: func(t *testing.T, from, n int) {
				for i := from; i < from+n; i++ {
					must(t, s.client.Do(t.Context(), "XADD", "events", fmt.Sprint(i+1, "-0"), "n", i).Err())
				}
			},
			Want: func(i int) string { return fmt.Sprintf("Struct{id=%d-0,body={n=%d},stream=events}", i+1, i) },
		})
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestALargeBatchKeepsItsOrderAndFailsOnlyTheRefusedRecords(t *testing.T) {
	tier.In(t, tier.Full)
	const count = 3*aheadCommands + 10
	s := startServer(t, "redis")
	must(t, s.client.Set(t.Context(), "t:taken", "no hash", 0).Err())
	records := make([]sinktest.Record, count)
	for i := range records {
		records[i] = sinktest.Record{Key: text("one"), Value: sinktest.JSON(`{"last":%d,"f%[1]d":1}`, i)}
	}
	records[aheadCommands+1].Key, records[count-2].Key = text("taken"), text("taken")
	k := sinktest.Start(t, "connectors/cmd/penstock-connector-redis", "redis-sink", "t", s.config("redis.type", "HASH"))

	k.Write(records...)

	k.Expect(count, aheadCommands+1, count-2)
	if got := s.client.HGetAll(t.Context(), "t:one").Val(); len(got) != count-1 || got["last"] != fmt.Sprint(count-1) {
		t.Errorf("the hash has %d fields, and the last record is %s", len(got), got["last"])
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestKeysThatAreNoRowsStay(t *testing.T) {
	tier.In(t, tier.Full)
	s, ctx := startServer(t, "redis"), t.Context()
	target := newTarget(s.client, SinkConfig{})
	users := &replica.Table{Name: replica.Name{Table: "users"}, Columns: []replica.Column{{Name: "id"}}, Key: []int{0}}
	must(t, s.client.Set(ctx, "users:count", 1, 0).Err())
	must(t, s.client.HSet(ctx, "users:1:session", "token", "abc").Err())

	for i, step := range []func(context.Context, *replica.Step) error{target.Swap, target.Truncate} {
		must(t, s.client.HSet(ctx, "users:1", "id", 1).Err())

		must(t, step(ctx, &replica.Step{Table: users, From: users, State: replica.State{Revision: int64(i + 1)}}))

		keys := s.client.Keys(ctx, "users:*").Val()
		if slices.Sort(keys); !slices.Equal(keys, []string{"users:1:session", "users:count"}) {
			t.Errorf("step %d leaves the keys %v", i, keys)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestRangesThatTheServerHasLostAreNoticed(t *testing.T) {
	tier.In(t, tier.Full)
	s, ctx := startServer(t, "redis"), t.Context()
	target, users := newTarget(s.client, SinkConfig{Format: "hash"}), &replica.Table{Name: replica.Name{Table: "users"}}
	isCurrent := func(replica.State) bool { return true }
	w, err := target.OpenRanges(ctx, &replica.Load{Table: users, Generation: 1, IsCurrent: isCurrent})
	must(t, err)
	_, err = w.EndRange(ctx, 0)
	must(t, err)
	step := &replica.Step{Table: users, Generation: 1, PublishedRanges: 1, State: replica.State{Revision: 1}}
	must(t, target.EndRanges(ctx, step, false))

	must(t, s.client.Del(ctx, target.rangesKey(users.Name)).Err())

	if step.State.Revision++; !errors.Is(target.EndRanges(ctx, step, true), replica.ErrNeedsLoad) {
		t.Error("the sink has not noticed the loss")
	}
	if _, err := w.EndRange(ctx, 1); err == nil {
		t.Error("the writer has not noticed the loss")
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReplicasEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	runReplicaModel(t, startServer(t, "redis"))
}

func runReplicaModel(t *testing.T, s *server) {
	first := testenv.Seed(t)
	for i, format := range []string{"hash", "json"} {
		for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
			t.Run(format+"/"+mode, func(t *testing.T) {
				replicatest.Run(t, first+uint64(i), replicatest.System{
					Mode:           mode,
					WritesKeyByKey: true,
					Open: func(*testing.T) replica.Target {
						return newTarget(goredis.NewClient(&goredis.Options{Addr: s.Addr(), Protocol: 2}), SinkConfig{Format: format})
					},
					Read: func(_ *testing.T, table string) (rows []replicatest.Row) {
						for _, row := range s.rows(table) {
							rows = append(rows, row)
						}
						return rows
					},
				})
			})
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTruncationRemovesTheKeysOfItsKeyspace(t *testing.T) {
	tier.In(t, tier.Full)
	truncation := sinktest.Record{Value: sinktest.JSON(`{"source":{"connector":"c","db":"d","ts_ms":1},"op":"t"}`)}
	row := func(id any) sinktest.Record {
		return sinktest.Record{Key: text(fmt.Sprint(id)), Value: sinktest.JSON(`{"n":1}`)}
	}
	var records []sinktest.Record
	for id := range 3 * aheadCommands {
		records = append(records, row(id))
	}
	records = append(records, truncation, row("new"))

	for keyType, want := range map[string]string{"HASH": "t2:1 t:count t:new", "SET": "t t2:1 t:count"} {
		s := startServer(t, "redis")
		must(t, s.client.Set(t.Context(), "t:count", 1, 0).Err())
		must(t, s.client.HSet(t.Context(), "t2:1", "n", 1).Err())
		k := sinktest.Start(t, "connectors/cmd/penstock-connector-redis", "redis-sink", "t", s.config("redis.type", keyType, "truncate.enabled", "true"))

		k.Write(records...)

		k.Expect(int64(len(records)))
		keys := s.client.Keys(t.Context(), "t*").Val()
		if slices.Sort(keys); fmt.Sprint(keys) != "["+want+"]" || s.client.SCard(t.Context(), "t").Val() > 1 {
			t.Errorf("%s: the keys are %.200v", keyType, keys)
		}
	}
}
