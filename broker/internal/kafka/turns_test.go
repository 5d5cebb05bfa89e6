package kafka

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

// newTurnServer returns a server without a store. Its user admin is a super user.
func newTurnServer(t *testing.T) *Server {
	users, _ := accesstest.NewStore(access.Config{})
	accesstest.PutUser(t, users, access.User{Name: "admin", IsSuper: true})
	return New(Config{}, Backend{Access: users}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
}

// replaceHandler makes a function answer a kind of request until the test ends.
func replaceHandler(t *testing.T, key kmsg.Key, handle func(*request) kmsg.Response) {
	api := findAPI(key)
	original := api.handle
	t.Cleanup(func() { api.handle = original })
	api.handle = func(_ *Server, r *request) response { return response{body: handle(r)} }
}

// sendAs handles an empty request on a new connection, and returns the memory that its unread response holds. It
// returns nil if there is no response.
func sendAs(ctx context.Context, s *Server, user string, key kmsg.Key) *reservation {
	identity := s.access.NewSession(access.Origin{}, access.Identity{User: user})
	c := newConn(s, nil, &Listener{}, &session{Session: identity})
	req := key.Request()
	req.SetVersion(findAPI(key).minVersion)
	memory := &reservation{conn: c, ctx: ctx, data: kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]}

	if _, _, ok := c.respond(ctx, time.Now(), memory); !ok {
		return nil
	}
	memory.data = nil // it is not from the pool
	return memory
}

func responseOfSize(size int) kmsg.Response {
	return &kmsg.SyncGroupResponse{MemberAssignment: make([]byte, size)}
}

func TestEveryKindOfRequestIsHandledInATurnAndCharged(t *testing.T) {
	const size = 100 << 10
	s := newTurnServer(t)

	for _, api := range apis {
		switch api.key {
		case kmsg.Produce, kmsg.Fetch, kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.Heartbeat:
			continue
		}
		var turns int
		replaceHandler(t, api.key, func(*request) kmsg.Response {
			turns = len(s.turns.shared)
			return responseOfSize(size) // and it reserves nothing
		})

		memory := sendAs(t.Context(), s, "shop", api.key)

		if memory == nil || turns != 1 || len(s.turns.shared) != 0 || memory.responseBytes < size {
			t.Fatalf("%s was handled in %d turns, and holds %+v", api.key.Name(), turns, memory)
		}
		memory.release()
	}
}

func TestUsersLeaveTurnsForOthers(t *testing.T) {
	s := newTurnServer(t)
	synctest.Test(t, func(t *testing.T) {
		s.turns = newHandlerTurns()
		var running atomic.Int64
		replaceHandler(t, kmsg.ListGroups, func(r *request) kmsg.Response {
			running.Add(1)
			<-r.ctx.Done()
			return responseOfSize(1)
		})
		var senders sync.WaitGroup
		t.Cleanup(senders.Wait) // before the handler is put back
		flood := func(user string) (started int64) {
			before := running.Load()
			for range 2 * turnsOfUser {
				senders.Go(func() { sendAs(t.Context(), s, user, kmsg.ListGroups) })
			}
			synctest.Wait()
			return running.Load() - before
		}

		for i := range sharedTurns / turnsOfUser {
			if started := flood(fmt.Sprint("user", i)); started != turnsOfUser {
				t.Errorf("user %d has %d turns", i, started)
			}
		}
		if late, super := flood("late"), flood("admin"); late != 0 || super != turnsOfUser {
			t.Errorf("when all turns are taken, a user gets %d, and a super user %d", late, super)
		}
		if sendAs(t.Context(), s, "late", kmsg.ListGroups) != nil {
			t.Error("a request without a turn was answered")
		}
	})
}

func TestRequestsWaitForMemoryWithoutATurn(t *testing.T) {
	const size = 1 << 20
	for key, wantCalls := range map[kmsg.Key]int{kmsg.ListGroups: 2, kmsg.DeleteGroups: 1} { // a change is made once
		s := newTurnServer(t)
		synctest.Test(t, func(t *testing.T) {
			s.turns = newHandlerTurns()
			others := s.responseBudget.newShare(ignoreMakeRoom)
			s.responseBudget.size = 4 * size
			s.responseBudget.resize(others, 4*size)
			s.responseBudget.resize(s.responseBudget.newShare(ignoreMakeRoom), size)
			calls := 0
			replaceHandler(t, key, func(*request) kmsg.Response {
				calls++
				return responseOfSize(size)
			})

			answered := make(chan *reservation, 1)
			go func() { answered <- sendAs(t.Context(), s, "shop", key) }()
			synctest.Wait()
			if len(answered) != 0 || len(s.turns.shared) != 0 {
				t.Fatalf("%s has not waited, or holds a turn meanwhile", key.Name())
			}
			others.close()

			if memory := <-answered; memory == nil || memory.responseBytes < size || calls != wantCalls {
				t.Errorf("%s was handled %d times, and holds %+v", key.Name(), calls, memory)
			}
		})
	}
}

func TestHandlerThatReservesBitByBitIsRepeatedOnlyAFewTimes(t *testing.T) {
	s := newTurnServer(t)
	calls := 0
	replaceHandler(t, kmsg.DescribeGroups, func(r *request) kmsg.Response {
		calls++
		for range 1000 {
			if r.neededBytes += 1000; r.neededBytes > r.memory.responseBytes { // as if the budget were always full
				r.failure = errNoRoomYet
				break
			}
		}
		return responseOfSize(1)
	})

	memory := sendAs(t.Context(), s, "shop", kmsg.DescribeGroups)

	if memory == nil || calls > 12 || memory.responseBytes > 1000 {
		t.Errorf("the request was handled %d times, and holds %+v", calls, memory)
	}
}

func TestCommitReservesMemoryForALongGroupName(t *testing.T) {
	r := requestOfAdmin(t, newTurnServer(t), &kmsg.OffsetCommitRequest{})

	r.reserveIndexEntries("ordinary", 1000)
	ordinary := r.memory.responseBytes
	r.reserveIndexEntries(strings.Repeat("n", 1024), 1000)

	if long := r.memory.responseBytes; ordinary != 0 || long < 1<<20 {
		t.Errorf("an ordinary name takes %d bytes, and a long one %d", ordinary, long)
	}
}

// requestOfAdmin returns a request on a new connection, as its handler gets it.
func requestOfAdmin(t *testing.T, s *Server, body kmsg.Request) *request {
	admin := &session{Session: s.access.NewSession(access.Origin{}, access.Identity{User: "admin"})}
	c := newConn(s, nil, &Listener{}, admin)
	return &request{
		ctx:     t.Context(),
		conn:    c,
		api:     findAPI(kmsg.Key(body.Key())),
		session: admin,
		body:    body,
		memory:  &reservation{conn: c, ctx: t.Context()},
	}
}

// The turn of DeleteAcls ends before it knows what it deletes, and its response repeats all of that.
func TestDeletedACLsAreReservedBeforeTheyAreAnswered(t *testing.T) {
	s := newTurnServer(t)
	for i := range 100 {
		accesstest.Allow(t, s.access, fmt.Sprint("User:", i), access.Group, strings.Repeat("g", 1000), access.Read)
	}
	everything := kmsg.DeleteACLsRequestFilter{
		ResourceType:        kmsg.ACLResourceTypeAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation:           kmsg.ACLOperationAny,
		PermissionType:      kmsg.ACLPermissionTypeAny,
	}
	r := requestOfAdmin(t, s, &kmsg.DeleteACLsRequest{Version: 1, Filters: []kmsg.DeleteACLsRequestFilter{everything}})

	size := int64(len(findAPI(kmsg.DeleteACLs).handle(s, r).body.AppendTo(nil)))

	if size < 100_000 || r.memory.responseBytes < size {
		t.Errorf("%d bytes are reserved for a response of %d", r.memory.responseBytes, size)
	}
}

func TestDeletingTopicsReservesMemoryForTheirSettingsInTheAuditLog(t *testing.T) {
	s := newTurnServer(t)
	options := store.Options{Directory: datadir.Options{SegmentBytes: 8 << 20, MaxMessageBytes: 1 << 20}}
	st, err := store.Open(t.TempDir(), options, s.log, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close(t.Context())
	s.topics = topic.New(st, topic.NewDefaults(nil), s.log, nil)
	if err := st.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.topics.Start()
	long := strings.Repeat("delete,", 4000) + "delete"
	spec := topic.Spec{Name: "t", Partitions: 1, Settings: map[string]string{"cleanup.policy": long}}
	if err := s.topics.Create(t.Context(), []topic.Spec{spec}, topic.Apply)[0].Err; err != nil {
		t.Fatal(err)
	}
	r := requestOfAdmin(t, s, &kmsg.DeleteTopicsRequest{Version: 1, TopicNames: []string{"t", "t", "t"}})

	findAPI(kmsg.DeleteTopics).handle(s, r)

	if reserved := int(r.memory.responseBytes); reserved < len(long) || reserved > 3*len(long) {
		t.Errorf("%d bytes are reserved for a setting of %d", reserved, len(long))
	}
}

func TestOnlyOneRequestOfAUserWaitsToChangeTopics(t *testing.T) {
	s := newTurnServer(t)
	await := func(user string) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		identity := s.access.NewSession(access.Origin{}, access.Identity{User: user})
		_, err := s.awaitChangeTurn(ctx, &request{session: &session{Session: identity}})
		return err
	}

	first, second, ofOther := await("shop"), await("shop"), await("bank")

	if first != nil || second == nil || ofOther != nil {
		t.Errorf("got %v, %v and %v", first, second, ofOther)
	}
}
