package mongotest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/penstockio/penstock/internal/test/testenv"
)

const patience = 3 * time.Minute

// Server is a replica set of one server.
type Server struct {
	*testenv.Mongod
	Client *mongo.Client // with all privileges

	set        string
	needsLogin bool
}

// Options configure a server.
type Options struct {
	NeedsLogin bool     // it has the user root, whose password is root
	Args       []string // further arguments of mongod
	Set        string   // the name of the replica set; empty: rs0
}

// New starts a server. The caller has to stop it.
func New(o Options) (*Server, error) {
	set := cmp.Or(o.Set, "rs0")
	process, err := testenv.NewMongod(set, o.NeedsLogin, o.Args...)
	if err != nil {
		return nil, err
	}
	s := &Server{Mongod: process, set: set, needsLogin: o.NeedsLogin}
	return s, s.startEmpty()
}

// Start is like New for a test, at whose end the server is stopped.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	testenv.NeedServers(t)
	s, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	return s
}

// StartSharded starts a cluster with the shards "config" and "second", and returns its router.
func StartSharded(t testing.TB) *Server {
	t.Helper()
	// Both let the cluster time advance each second, without which a change stream of the cluster waits for an idle shard.
	const frequentWrites = "--setParameter=periodicNoopIntervalSecs=1"
	config := Start(t, Options{Set: "first", Args: []string{"--configsvr", frequentWrites}})
	shard := Start(t, Options{Set: "second", Args: []string{"--shardsvr", frequentWrites}})

	router := &Server{Mongod: testenv.NewMongos("first/" + config.Addr())}
	if err := errors.Join(router.Launch(), router.connect("")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(router.Stop)

	for _, command := range []bson.E{{Key: "transitionFromDedicatedConfigServer", Value: 1}, {Key: "addShard", Value: "second/" + shard.Addr()}} {
		if _, err := router.run(bson.D{command}); err != nil {
			t.Fatalf("%s: %v", command.Key, err)
		}
	}
	return router
}

// URI returns the connection string, without a user.
func (s *Server) URI() string { return "mongodb://" + s.Addr() }

func (s *Server) connect(user string) (err error) {
	s.disconnect()
	s.Client, err = mongo.Connect(options.Client().ApplyURI("mongodb://" + user + s.Addr()).SetDirect(true))
	return err
}

func (s *Server) disconnect() {
	if s.Client != nil {
		ctx, cancel := context.WithCancel(context.Background())
		cancel() // the server may be gone
		_ = s.Client.Disconnect(ctx)
	}
}

func (s *Server) run(command bson.D) (bson.Raw, error) {
	return s.Client.Database("admin").RunCommand(context.Background(), command).Raw()
}

func (s *Server) startEmpty() error {
	if err := errors.Join(s.RemoveData(), s.Launch(), s.connect("")); err != nil {
		return err
	}
	config := bson.M{"_id": s.set, "members": bson.A{bson.M{"_id": 0, "host": s.Addr()}}}
	if _, err := s.run(bson.D{{Key: "replSetInitiate", Value: config}}); err != nil {
		return fmt.Errorf("initiating the replica set: %w", err)
	}
	if err := s.awaitPrimary(); err != nil || !s.needsLogin {
		return err
	}

	_, err := s.run(bson.D{{Key: "createUser", Value: "root"}, {Key: "pwd", Value: "root"}, {Key: "roles", Value: bson.A{"root"}}})
	return errors.Join(err, s.connect("root:root@"))
}

func (s *Server) awaitPrimary() error {
	for began := time.Now(); time.Since(began) < patience; time.Sleep(20 * time.Millisecond) {
		response, _ := s.run(bson.D{{Key: "hello", Value: 1}})
		if isPrimary, _ := response.Lookup("isWritablePrimary").BooleanOK(); isPrimary {
			return nil
		}
	}
	return errors.New("MongoDB has not become the primary in time")
}

// Start starts a killed server again, with its data.
func (s *Server) Start(t testing.TB) {
	t.Helper()
	if err := errors.Join(s.Launch(), s.awaitPrimary()); err != nil {
		t.Fatal(err)
	}
}

// StartEmpty starts a new replica set in the place of a killed one. Client is a new one afterwards.
func (s *Server) StartEmpty(t testing.TB) {
	t.Helper()
	if err := s.startEmpty(); err != nil {
		t.Fatal(err)
	}
}

// Stop kills the server, and removes its data.
func (s *Server) Stop() {
	s.Kill()
	s.disconnect()
	_ = s.RemoveData()
}

// ExpireOplog writes into the database filler until the oplog has nothing from before the call. The server needs the arguments
// --oplogSize 1 and --syncdelay 1.
func (s *Server) ExpireOplog(t testing.TB) {
	t.Helper()
	response, err := s.run(bson.D{{Key: "ping", Value: 1}})
	if err != nil {
		t.Fatal(err)
	}
	second, _ := response.Lookup("operationTime").Timestamp()

	testenv.Eventually(t, patience, "the oplog is truncated", func() bool {
		_, _ = s.Client.Database("filler").Collection("c").InsertOne(t.Context(), bson.M{"data": make([]byte, 100<<10)})
		oldest, _ := s.Client.Database("local").Collection("oplog.rs").FindOne(t.Context(), bson.M{}).Raw()
		oldestSecond, _, _ := oldest.Lookup("ts").TimestampOK()
		return oldestSecond > second
	})
}

// ShedLoad has the server reject some commands of Penstock's connectors, as Atlas does under load. mode is that of a fail point,
// such as "alwaysOn" or "off". The server needs the parameter enableTestCommands.
func (s *Server) ShedLoad(t testing.TB, mode any, commands ...string) {
	t.Helper()
	const overloaded = 463
	_, err := s.run(bson.D{{Key: "configureFailPoint", Value: "failCommand"}, {Key: "mode", Value: mode}, {Key: "data", Value: bson.M{
		"failCommands": append([]string{}, commands...),
		"appName":      "penstock",
		"errorCode":    overloaded,
		"errorLabels":  []string{"SystemOverloadedError", "RetryableError"},
	}}})
	if err != nil {
		t.Fatal(err)
	}
}
