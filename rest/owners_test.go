package rest

import "testing"

// ownedWorker runs some connectors and pipelines for each user.
type ownedWorker struct {
	*fakeWorker
	work map[string][]string
}

func (w ownedWorker) ActiveWorkOf(owner string) []string { return w.work[owner] }

func TestAUserIsDeletedOnlyWhenItsConnectorsAreStopped(t *testing.T) {
	w := ownedWorker{&fakeWorker{isReady: true, isStarted: true}, map[string][]string{"shop": {"connector a", "pipeline b"}}}
	s := New(newSecuredConfig(t), w)

	expectAnswer(t, s, requestAs("admin", "DELETE /api/v1/access/users/shop", ""), 409, "owns connector a, pipeline b")
	expectAnswer(t, s, requestAs("admin", "GET /api/v1/access/users/shop", ""), 200, "shop")

	clear(w.work)
	expectAnswer(t, s, requestAs("admin", "DELETE /api/v1/access/users/shop", ""), 204, "")
}
