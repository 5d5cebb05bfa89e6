package rest

import (
	"context"
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
	"github.com/penstockio/penstock/worker/browse"
)

// fakeFinder has a parked message in each of three topics, and an event of each of two groups.
type fakeFinder struct{}

func (fakeFinder) Find(_ context.Context, topic string, _ messages.Query) (messages.Page, error) {
	return messages.Page{}, messages.Errorf(messages.NotFound, "There is no topic %s", topic)
}

func (fakeFinder) Show(_ context.Context, _, _ string, isVisible func(string) bool) (details messages.Details, _ error) {
	for _, group := range slices.DeleteFunc([]string{"bank", "mailers"}, func(g string) bool { return !isVisible(g) }) {
		details.Body += "[" + group + "]"
	}
	return details, nil
}

func (fakeFinder) Parked(_ context.Context, _ messages.Query, isVisible func(string) bool) (page messages.Page, _ error) {
	for _, topic := range slices.DeleteFunc([]string{"configs", "loans", "mails"}, func(t string) bool { return !isVisible(t) }) {
		page.Next += "[" + topic + "]"
	}
	return page, nil
}

func (fakeFinder) Decide(context.Context, string, string, messages.Decision, string) error {
	return nil
}

type workerWithTopics struct{ *fakeWorker }

func (workerWithTopics) Browser() *browse.Browser {
	return browse.New(browse.Config{InternalTopics: []string{"configs"}})
}

func TestMessagesNeedTheRightsOfAClient(t *testing.T) {
	cfg := newSecuredConfig(t)
	cfg.Messages = fakeFinder{}
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Topic, "mails", access.Read)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Topic, "loans", access.Write)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Group, "mailers", access.Describe)
	s := New(cfg, workerWithTopics{&fakeWorker{}})

	expectAnswer(t, s, requestAs("shop", "GET /api/v1/topics/loans/messages?key=a", ""), 403, "on topic loans")
	expectAnswer(t, s, requestAs("shop", "GET /api/v1/topics/loans/messages/0:1", ""), 403, "on topic loans")
	expectAnswer(t, s, requestAs("shop", "GET /api/v1/topics/mails/messages/0:1", ""), 200, `"[mailers]"`)
	expectAnswer(t, s, requestAs("shop", "GET /api/v1/parked", ""), 200, `"[mails]"`)
	for _, decision := range []string{"commit", "rollback", "recall"} {
		expectAnswer(t, s, requestAs("shop", "POST /api/v1/topics/mails/messages/a/"+decision, ""), 403, "on topic mails")
		expectAnswer(t, s, requestAs("shop", "POST /api/v1/topics/loans/messages/a/"+decision, ""), 204, "")
	}

	expectAnswer(t, s, requestAs("admin", "GET /api/v1/topics/configs/messages", ""), 403, "internal topic")
	expectAnswer(t, s, requestAs("admin", "GET /api/v1/topics/configs/messages/0:1", ""), 403, "internal topic")
	expectAnswer(t, s, requestAs("admin", "GET /api/v1/parked", ""), 200, `"[loans][mails]"`)
	expectAnswer(t, s, requestAs("admin", "GET /api/v1/parked?topic=loans", ""), 200, `"[loans]"`)
}

func TestBadSearchForMessagesNamesItsParameter(t *testing.T) {
	cfg := newConfig(t)
	cfg.Messages = fakeFinder{}
	s := New(cfg, workerWithTopics{&fakeWorker{}})

	for query, text := range map[string]string{
		"limit=201":      "limit must be",
		"partition=-1":   "partition=",
		"from=yesterday": "from=",
		"id=":            "exactly one value",
		"keys=a":         "not known",
		"from=2026-01-02T00:00:00Z&to=2026-01-01T00:00:00Z": "before",
	} {
		expectAnswer(t, s, requestAs("", "GET /api/v1/topics/mails/messages?"+query, ""), 400, text)
	}
	expectAnswer(t, s, requestAs("", "GET /api/v1/topics/mails/messages", ""), 404, "no topic mails")
}
