package sink

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// twoTasks are an earlier and a later task of a table with the mode soft_delete. Their user has only the role readWrite.
type twoTasks struct {
	t              *testing.T
	server         *mongotest.Server
	earlier, later *target
	table          *replica.Table
}

func startTwoTasks(t *testing.T) *twoTasks {
	server := mongotest.Start(t, mongotest.Options{NeedsLogin: true, Args: []string{"--setParameter", "enableTestCommands=1"}})
	x := &twoTasks{t: t, server: server}
	roles := bson.A{bson.M{"role": "readWrite", "db": "d"}}
	x.run(bson.D{{Key: "createUser", Value: "me"}, {Key: "pwd", Value: "secret"}, {Key: "roles", Value: roles}})

	open := func() *target {
		conn, err := Config{URI: connectapi.Password("mongodb://me:secret@" + server.Addr()), Database: "d"}.connect()
		x.must(err)
		t.Cleanup(func() { _ = conn.Close(context.Background()) })
		return &target{connection: conn}
	}
	x.earlier, x.later = open(), open()

	x.table = &replica.Table{Name: replica.Name{Table: "t"}, Key: []int{0}, Columns: []replica.Column{
		{ID: "1", Name: "id", Type: table.TypeOf(connectapi.Int64Schema), IsKey: true},
		{ID: "2", Name: "_generation", Type: table.TypeOf(connectapi.Int64Schema), Role: replica.RoleGeneration},
		{ID: "3", Name: "_is_deleted", Type: table.TypeOf(connectapi.BooleanSchema), Role: replica.RoleDeleted},
	}}
	x.must(x.earlier.Create(t.Context(), x.step(1)))
	return x
}

func (x *twoTasks) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *twoTasks) run(command bson.D) {
	x.t.Helper()
	x.must(x.server.Client.Database("admin").RunCommand(x.t.Context(), command).Err())
}

func (x *twoTasks) step(revision int64) *replica.Step {
	return &replica.Step{Table: x.table, State: replica.State{Revision: revision, Data: []byte("{}")}}
}

// row returns a batch with the row 1 of a generation, which is not deleted.
func (x *twoTasks) row(op replica.Op, generation int64) *replica.Batch {
	schema := connectapi.NewStruct("").Field("id", connectapi.Int64Schema).Field("_generation", connectapi.Int64Schema).
		Field("_is_deleted", connectapi.BooleanSchema).MustBuild()
	row, err := connectapi.Append(nil, schema, map[string]any{"id": int64(1), "_generation": generation, "_is_deleted": false})
	x.must(err)
	return &replica.Batch{Op: op, Columns: x.table.Columns, Schema: schema, Rows: [][]byte{row}}
}

func (x *twoTasks) expectRow(generation int64) {
	x.t.Helper()
	var got bson.M
	x.must(x.server.Client.Database("d").Collection("t").FindOne(x.t.Context(), bson.M{}).Decode(&got))
	if got["_generation"] != generation || got["_is_deleted"] != false {
		x.t.Errorf("the document is %v, want the generation %d, and not deleted", got, generation)
	}
}

func (x *twoTasks) holdUpdates(mode string) {
	x.run(bson.D{{Key: "configureFailPoint", Value: "hangDuringBatchUpdate"}, {Key: "mode", Value: mode}, {Key: "data", Value: bson.M{"nss": "d.t"}}})
}

func (x *twoTasks) isUpdating() bool {
	stages := []bson.M{{"$currentOp": bson.M{"allUsers": true}}, {"$match": bson.M{"ns": "d.t", "op": "update"}}}
	cursor, err := x.server.Client.Database("admin").Aggregate(x.t.Context(), stages)
	x.must(err)
	return cursor.Next(x.t.Context())
}

func TestATaskWaitsForTheRunningWriteOfAStoppedTask(t *testing.T) {
	tier.In(t, tier.Chaos)
	for name, write := range map[string]func(context.Context, *twoTasks) error{
		"all documents": func(ctx context.Context, x *twoTasks) error { return x.earlier.Sweep(ctx, x.step(2), 1) },
		"rows": func(ctx context.Context, x *twoTasks) error {
			return x.earlier.Write(ctx, x.step(2), []*replica.Batch{x.row(replica.Upsert, 1)})
		},
	} {
		t.Run(name, func(t *testing.T) {
			x := startTwoTasks(t)
			x.holdUpdates("alwaysOn")
			ctx, stop := context.WithCancel(t.Context())
			stopped := make(chan error)
			go func() { stopped <- write(ctx, x) }()
			testenv.Eventually(t, time.Minute, "the server runs the update", x.isUpdating)
			stop()
			<-stopped

			// An insert is not held.
			writeNewer := func() error {
				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				defer cancel()
				return x.later.Write(ctx, x.step(2), []*replica.Batch{x.row(replica.Append, 2)})
			}
			testenv.Eventually(t, time.Minute, "the later task names the running write", func() bool {
				err := writeNewer()
				if !errors.Is(err, replica.ErrPending) {
					t.Fatalf("the later task has not waited: %v", err)
				}
				_, isNamed := errors.AsType[*replica.BlockedError](err)
				return isNamed
			})
			x.holdUpdates("off")
			testenv.Eventually(t, time.Minute, "the later task writes", func() bool { return writeNewer() == nil })

			testenv.Eventually(t, time.Minute, "the update has ended", func() bool { return !x.isUpdating() })
			x.expectRow(2)
		})
	}
}

func TestATaskThatWakesUpWithinAStepWritesNothing(t *testing.T) {
	tier.In(t, tier.Chaos)
	x := startTwoTasks(t)
	_, p, err := x.earlier.begin(t.Context(), x.step(2))
	x.must(err)

	p.checkedAt = p.checkedAt.Add(-time.Minute) // it was frozen
	x.takeOver()
	err = x.earlier.writeBatch(t.Context(), p, x.table, x.row(replica.Upsert, 1))

	if !errors.Is(err, replica.ErrConflict) {
		t.Errorf("the late write has ended with %v", err)
	}
	x.expectRow(2)
}

// takeOver lets the later task write the row with the generation 2.
func (x *twoTasks) takeOver() {
	testenv.Eventually(x.t, time.Minute, "the later task writes", func() bool {
		return x.later.Write(x.t.Context(), x.step(2), []*replica.Batch{x.row(replica.Upsert, 2)}) == nil
	})
}

func TestTheServerRefusesADelayedWriteOfAReplacedTask(t *testing.T) {
	tier.In(t, tier.Full)
	x := startTwoTasks(t)
	_, p, err := x.earlier.begin(t.Context(), x.step(2))
	x.must(err)

	x.takeOver()
	for _, b := range []*replica.Batch{x.row(replica.Upsert, 1), x.row(replica.Patch, 1), x.row(replica.Delete, 1)} {
		p.checkedAt = time.Now() // the request has left in time
		if err := x.earlier.writeBatch(t.Context(), p, x.table, b); !isLate(err) {
			t.Errorf("the late write has ended with %v", err)
		}
	}

	x.expectRow(2)
}

func TestATaskNeedNotWaitForOneThatWasClosed(t *testing.T) {
	tier.In(t, tier.Full)
	x := startTwoTasks(t)
	x.must(x.earlier.Write(t.Context(), x.step(2), []*replica.Batch{x.row(replica.Upsert, 1)}))
	x.must(x.earlier.Close(t.Context()))

	x.must(x.later.Write(t.Context(), x.step(3), []*replica.Batch{x.row(replica.Upsert, 2)}))

	x.expectRow(2)
}

func TestAServerWithoutDeadlinesTakesAllWrites(t *testing.T) {
	tier.In(t, tier.Full)
	x := startTwoTasks(t)
	x.earlier.leases.hasDeadlines = new(false)

	x.must(x.earlier.Write(t.Context(), x.step(2), []*replica.Batch{x.row(replica.Upsert, 1)}))
	x.must(x.earlier.Sweep(t.Context(), x.step(3), 2))
	x.must(x.earlier.Truncate(t.Context(), x.step(4)))
	x.must(x.later.Write(t.Context(), x.step(5), []*replica.Batch{x.row(replica.Upsert, 2)}))

	x.expectRow(2)
}

func TestATaskWaitsWhileTheServerShedsLoad(t *testing.T) {
	tier.In(t, tier.Full)
	x := startTwoTasks(t)
	write := func() error {
		return x.earlier.Write(t.Context(), x.step(2), []*replica.Batch{x.row(replica.Upsert, 1)})
	}

	for _, c := range []struct {
		command string
		step    func() error
	}{
		{"aggregate", func() error { return x.later.awaitWrites(t.Context(), ofTask, x.table.Name) }},
		{"delete", func() error {
			_, err := x.later.term(t.Context())
			return err
		}},
		{"update", write},
	} {
		x.server.ShedLoad(t, "alwaysOn", c.command)
		if err := c.step(); connectapi.KindOf(err) != connectapi.Transient {
			t.Errorf("with a rejected %s the step ends with %v, want an error that is retried", c.command, err)
		}
	}

	x.server.ShedLoad(t, "off")
	x.must(write())
	x.expectRow(1)
}
