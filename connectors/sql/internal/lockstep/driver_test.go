package lockstep

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

func newMember(t *testing.T) (*member, context.Context) {
	m := &member{statements: make(chan Statement, 1), results: make(chan *pgconn.Result, 1), aborted: t.Context().Done()}
	return m, context.WithValue(t.Context(), memberKey{}, m)
}

func TestAMemberReadsItsResultWhileAnotherWaitsForTheGroup(t *testing.T) {
	first, ctx := newMember(t)
	first.results <- &pgconn.Result{CommandTag: pgconn.NewCommandTag("UPDATE 3")}
	result, err := Or(ctx, nil).ExecContext(ctx, "UPDATE a")
	if err != nil {
		t.Fatal(err)
	}

	second, ctx := newMember(t)
	go Or(ctx, nil).ExecContext(ctx, "UPDATE b")
	<-second.statements

	counts := make(chan int64, 1)
	go func() {
		count, _ := result.RowsAffected()
		counts <- count
	}()
	select {
	case count := <-counts:
		if count != 3 {
			t.Errorf("the count is %d, want 3", count)
		}
	case <-time.After(time.Minute):
		t.Error("the members wait for each other")
	}
}

//tier:race Its goroutines share state.
