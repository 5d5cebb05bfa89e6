package trial

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/runtime/schemas"
)

type userKey struct{}

// ForUser returns a context for the calls of a user who is no super user, or of that user's connectors. "" is nobody.
func ForUser(ctx context.Context, user string) context.Context {
	return context.WithValue(ctx, userKey{}, user)
}

// UserOf returns the user that [ForUser] has set, or "".
func UserOf(ctx context.Context) string {
	user, _ := ctx.Value(userKey{}).(string)
	return user
}

// sharedPlaces is for all users together. The registry has one more, which is left for super users.
var sharedPlaces = semaphore.NewWeighted(2)

// userPlace is the one place of a user. It exists while calls hold it or wait for it.
type userPlace struct {
	*semaphore.Weighted
	calls int // guarded by placesMu
}

var (
	placesMu sync.Mutex
	places   = map[string]*userPlace{}
)

// TakePlace waits until the user of ctx may parse a schema, in a child or in this process. Without a user it does not
// wait. Unless it returns an error, release has to be called.
func TakePlace(ctx context.Context) (release func(), err error) {
	user := UserOf(ctx)
	if user == "" {
		return func() {}, nil
	}

	own := countCalls(user, 1)
	if err = own.Acquire(ctx, 1); err == nil {
		if err = sharedPlaces.Acquire(ctx, 1); err != nil {
			own.Release(1)
		}
	}
	if err != nil {
		countCalls(user, -1)
		return nil, schemas.Errorf(schemas.StoreTimedOut,
			"The schema registry is busy parsing other schemas; try again later: %v", err)
	}

	return func() {
		sharedPlaces.Release(1)
		own.Release(1)
		countCalls(user, -1)
	}, nil
}

// countCalls changes the number of calls that hold a user's place or wait for it, and returns the place.
func countCalls(user string, change int) *userPlace {
	placesMu.Lock()
	defer placesMu.Unlock()

	if places[user] == nil {
		places[user] = &userPlace{Weighted: semaphore.NewWeighted(1)}
	}
	place := places[user]
	if place.calls += change; place.calls == 0 {
		delete(places, user)
	}
	return place
}

// RunInPlace is [Run] for a caller that holds no place.
func RunInPlace(ctx context.Context, s schemas.Schema, dependencies []schemas.Dependency) error {
	release, err := TakePlace(ctx)
	if err != nil {
		return err
	}
	defer release()
	return Run(ctx, s, dependencies)
}
