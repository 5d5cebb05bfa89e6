package rest

import (
	"testing"

	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

func TestDeadLettersOfAGroupNeedTheRightsOfAMember(t *testing.T) {
	cfg := newSecuredConfig(t)
	cfg.ShareGroups = new(sharegroup.Coordinator) // without groups
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Group, "mailers", access.Read)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Topic, "mails", access.Read)
	s := New(cfg, &fakeWorker{})

	expectAnswer(t, s, requestAs("shop", "GET /api/v1/groups/bank/dlq", ""), 403, "on group bank")
	for _, action := range []string{"replay", "discard"} {
		call := "POST /api/v1/groups/mailers/dlq/" + action
		expectAnswer(t, s, requestAs("shop", "POST /api/v1/groups/bank/dlq/"+action, `{"ids":["mails:0:1"]}`), 403, "on group bank")
		expectAnswer(t, s, requestAs("shop", call, `{"ids":["mails:0:1","loans:0:1"]}`), 403, "on topic loans")
		expectAnswer(t, s, requestAs("shop", call, `{"ids":["mails:0:-1"]}`), 400, "want topic:partition:offset")
		expectAnswer(t, s, requestAs("shop", call, `{"ids":["mails:0:1"]}`), 404, "no share group")
	}
}
