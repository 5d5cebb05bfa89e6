package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/approvals"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/browse"
)

type browsingWorker struct {
	*fakeWorker
	browser *browse.Browser
}

func (w browsingWorker) Browser() *browse.Browser { return w.browser }
func (browsingWorker) Traffic() []api.TaskTraffic { return nil }

// approvalServer is a server with users, whose topics are on a broker in this process.
type approvalServer struct {
	*Server
	t      *testing.T
	client *kgo.Client
	admin  *kadm.Client
}

func newApprovalServer(t *testing.T) approvalServer {
	cfg, s := newSecuredConfig(t), approvalServer{t: t}
	listeners, _ := broker.ParseListeners("127.0.0.1:0")
	b, err := broker.Open(broker.Config{DataDir: t.TempDir(), Listeners: listeners, IsSmall: true}, cfg.Log, nil)
	s.must(err)
	t.Cleanup(func() { b.Close(context.Background()) })
	s.must(b.Start(t.Context()))
	s.client, err = kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ClientID("till"))
	s.must(err)
	t.Cleanup(s.client.Close)

	clients := kafkatest.NewClients(t, b.Addr())
	stored := approvals.NewStore(clients, kafka.TopicSpec{Name: "requests"}, cfg.Log)
	t.Cleanup(stored.Close)
	cfg.Requests, cfg.Producers = func() *approvals.Store { return stored }, b.Producers()
	s.Server = New(cfg, browsingWorker{&fakeWorker{isReady: true}, browse.New(browse.Config{Clients: clients, WorkerGroup: "connect-cluster"})})
	s.admin = kadm.NewClient(s.client)
	return s
}

func (s approvalServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s approvalServer) expect(user, line, body string, status int, text string) []byte {
	s.t.Helper()
	return expectAnswer(s.t, s.Server, requestAs(user, line, body), status, text).Body.Bytes()
}

func (s approvalServer) succeeds(user, line, body string) bool {
	answer := httptest.NewRecorder()
	s.endpoints[0].Handler.ServeHTTP(answer, requestAs(user, line, body))
	if answer.Code >= 300 && answer.Code != 403 && answer.Code != 404 {
		s.t.Errorf("%s: %d %s", line, answer.Code, answer.Body)
	}
	return answer.Code < 300
}

// submit returns the path of a new request of the user shop.
func (s approvalServer) submit(members string) string {
	var r api.Request
	s.must(json.Unmarshal(s.expect("shop", "POST /api/v1/requests", `{"reason":"for the sale",`+members+`}`, 201, "pending"), &r))
	return "/api/v1/requests/" + r.ID
}

// fill creates a topic with one record, and a group of the same name that has read it.
func (s approvalServer) fill(name string) {
	ctx := s.t.Context()
	_, err := s.admin.CreateTopic(ctx, 1, 1, nil, name)
	s.must(err)
	s.must(s.client.ProduceSync(ctx, &kgo.Record{Topic: name}).FirstErr())
	s.must(s.admin.CommitAllOffsets(ctx, name, kadm.OffsetsFromRecords(kgo.Record{Topic: name})))
}

func TestNoApprovalDoesWhatTheApproverCouldNotDoDirectly(t *testing.T) {
	tier.In(t, tier.Full)
	s := newApprovalServer(t)
	alterCluster := permission{access.Alter, access.Cluster, access.ClusterName}
	onTopics := func(op access.Operation) permission { return permission{op, access.Topic, "*"} }
	onGroups := permission{access.All, access.Group, "*"}
	actions := []struct{ request, direct, body, look, effect string }{
		{`"kind":"topic","topic":"@new","partitions":2`, "POST /api/v1/topics/@other", `{}`, "topics?q=@new", "@new"},
		{`"kind":"partitions","topic":"@","partitions":2`, "PATCH /api/v1/topics/@", `{"partitions":3}`, "topics/@", `"partitions":2`},
		{
			`"kind":"access","topic":"@","operations":["read"]`, "PATCH /api/v1/access/rules",
			`{"add":[{"subject":"User:shop","op":"write","type":"topic","name":"@","from":"*"}]}`, "access/rules", `"name":"@"`,
		},
		{
			`"kind":"offsets","group":"@","offsets":[{"topic":"@","partition":0,"offset":0}]`,
			"PATCH /api/v1/groups/@/offsets", `{"to":"earliest"}`, "groups/@", `"partition":0,"committed":0`,
		},
	}

	approvals := 0
	for i, granted := range [][]permission{
		{alterCluster},
		{onTopics(access.All)},
		{onGroups},
		{onGroups, onTopics(access.Read)},
		{alterCluster, onTopics(access.Create)},
		{alterCluster, onTopics(access.Alter)},
	} {
		name := fmt.Sprint("team", i)
		named := strings.NewReplacer("@", name).Replace
		s.fill(name)
		accesstest.PutUser(t, s.access, access.User{Name: name})
		for _, p := range granted {
			accesstest.Allow(t, s.access, "User:"+name, p.resourceType, p.name, p.op)
		}

		for _, a := range actions {
			isApproved := s.succeeds(name, "POST "+s.submit(named(a.request))+"/approve", `{}`)
			hasEffect := bytes.Contains(s.expect("admin", "GET /api/v1/"+named(a.look), "", 200, ""), []byte(named(a.effect)))
			if isAllowed := s.succeeds(name, named(a.direct), named(a.body)); isApproved != isAllowed || hasEffect != isAllowed {
				t.Errorf("%v, %s: allowed %v, approved %v, effect %v", granted, a.request, isAllowed, isApproved, hasEffect)
			}
			if isApproved {
				approvals++
			}
		}
	}
	if approvals != 6 {
		t.Errorf("%d requests were approved, want 6", approvals)
	}
}

func TestARequestIsDecidedOnceAndAudited(t *testing.T) {
	s := newApprovalServer(t)
	accesstest.PutUser(t, s.access, access.User{Name: "bank"})
	const forTopic = `"kind":"topic","topic":"sale","partitions":1`
	approved, failed, rejected, withdrawn := s.submit(forTopic), s.submit(forTopic), s.submit(forTopic), s.submit(forTopic)

	s.expect("bank", "GET /api/v1/requests", "", 200, `"items":[]`)
	s.expect("bank", "GET "+approved, "", 404, "no request")
	s.expect("bank", "POST "+approved+"/reject", `{}`, 404, "no request")
	s.expect("bank", "POST "+approved+"/withdraw", `{}`, 403, "author")
	s.expect("shop", "PATCH "+approved, `{}`, 405, "")
	s.expect("shop", "POST "+approved+"/approve", `{}`, 403, "lacks the right")
	s.expect("admin", "POST "+approved+"/approve", `{}`, 200, `"state":"approved"`)
	s.expect("admin", "POST "+failed+"/approve", `{}`, 409, "exists already")
	s.expect("shop", "GET "+failed, "", 200, `"state":"failed"`)
	s.expect("admin", "POST "+rejected+"/reject", `{"comment":"twice"}`, 200, "twice")
	s.expect("shop", "POST "+withdrawn+"/withdraw", `{}`, 200, "withdrawn")
	for _, path := range []string{approved, failed, rejected, withdrawn} {
		s.expect("admin", "POST "+path+"/approve", `{}`, 409, "no longer pending")
	}

	for _, want := range []string{"submit-request", "approve-request", "reject-request", "topic:sale", "for the sale"} {
		if !strings.Contains(readAuditLog(t, s.cfg), want) {
			t.Errorf("the audit log lacks %s", want)
		}
	}
}

func TestAResetThatIsNotPossibleYetStaysPending(t *testing.T) {
	s := newApprovalServer(t)
	s.fill("sale")
	path := s.submit(`"kind":"offsets","group":"sale","offsets":[{"topic":"sale","partition":0,"offset":2}]`)

	s.expect("admin", "POST "+path+"/approve", `{}`, 400, "no offset 2")
	s.must(s.client.ProduceSync(t.Context(), &kgo.Record{Topic: "sale"}).FirstErr())
	s.expect("admin", "POST "+path+"/approve", `{}`, 200, "approved")
}

func TestAResetWithAMissingNumberIsRefused(t *testing.T) {
	s := newApprovalServer(t)

	for _, numbers := range []string{`"partition":1`, `"offset":5`, `"partition":1,"offset":null`} {
		body := `{"kind":"offsets","reason":"replay","group":"sale","offsets":[{"topic":"sale",` + numbers + `}]}`
		s.expect("shop", "POST /api/v1/requests", body, 400, "offsets[0] needs a number")
	}
	s.submit(`"kind":"offsets","group":"sale","offsets":[{"topic":"sale","partition":0,"offset":0}]`)
}

func TestATopicShowsItsProducers(t *testing.T) {
	s := newApprovalServer(t)
	s.fill("sale")
	s.expect("admin", "PATCH /api/v1/topics/sale", `{"settings":{"max.message.bytes":"1"}}`, 204, "")
	s.client.ProduceSync(t.Context(), &kgo.Record{Topic: "sale"})

	var details api.TopicDetails
	s.must(json.Unmarshal(s.expect("admin", "GET /api/v1/topics/sale", "", 200, `"client":"till"`), &details))

	if p := details.Producers; len(p) != 1 || p[0].RecordsPerSecond <= 0 || p[0].P99 <= 0 || p[0].Errors != 1 {
		t.Errorf("got %+v", p)
	}
}

func TestATopicHidesTheNamesOfOtherUsersProducers(t *testing.T) {
	s := newApprovalServer(t)
	s.fill("sale")
	accesstest.Allow(t, s.access, "User:shop", access.Topic, "sale", access.All)

	shown := s.expect("shop", "GET /api/v1/topics/sale", "", 200, `"client":"(hidden 1)"`)

	if bytes.Contains(shown, []byte(`"till"`)) {
		t.Errorf("the topic names the client: %s", shown)
	}
}

func TestNoACLLetsAUserForgeRequests(t *testing.T) {
	users := newSecuredConfig(t).Security.Access
	accesstest.Allow(t, users, "User:shop", access.Topic, users.RequestTopic(), access.All)

	shop := users.NewSession(access.Origin{}, access.Identity{User: "shop"})

	if shop.IsAllowed(access.Write, access.Topic, "connect-access-requests") {
		t.Error("a user may write to the topic of requests")
	}
}

func TestARequestForTheGroupOfTheWorkersIsRefused(t *testing.T) {
	s := newApprovalServer(t)
	const body = `{"kind":"access","group":"connect-cluster","operations":["read"],"reason":"my consumer"}`
	var asked api.NewRequest
	s.must(json.Unmarshal([]byte(body), &asked))
	stored, err := s.cfg.Requests().Submit(t.Context(), "shop", asked)
	s.must(err)

	s.expect("shop", "POST /api/v1/requests", body, 403, "the group of the workers")
	s.expect("admin", "POST /api/v1/requests/"+stored.ID+"/approve", "{}", 403, "the group of the workers")
}

func TestANewUserWithAnOldNameHasNoRequests(t *testing.T) {
	s := newApprovalServer(t)
	const forAccess = `"kind":"access","topic":"sale","operations":["read"]`
	pending, rejected := s.submit(forAccess), s.submit(forAccess)
	s.expect("admin", "POST "+rejected+"/reject", "{}", 200, "rejected")

	s.expect("admin", "DELETE /api/v1/access/users/shop", "", 204, "")
	accesstest.PutUser(t, s.access, access.User{Name: "shop"})

	s.expect("shop", "GET /api/v1/requests", "", 200, `"items":[]`)
	s.expect("shop", "GET "+rejected, "", 404, "no request")
	s.expect("admin", "POST "+pending+"/approve", "{}", 404, "no request")
}

func TestAnApprovalHasOneTrueLineInTheAuditLog(t *testing.T) {
	s := newApprovalServer(t)
	const forTopic = `"kind":"topic","topic":"sale","partitions":1`
	withdrawn, approved, failed := s.submit(forTopic), s.submit(forTopic), s.submit(forTopic)
	s.expect("shop", "POST "+withdrawn+"/withdraw", `{}`, 200, "withdrawn")

	s.expect("admin", "POST "+withdrawn+"/approve", `{}`, 409, "no longer pending")
	s.expect("admin", "POST "+approved+"/approve", `{}`, 200, "approved")
	s.expect("admin", "POST "+failed+"/approve", `{}`, 409, "exists already")

	testenv.Eventually(t, time.Minute, "both failures are in the log", func() bool {
		return strings.Count(readAuditLog(t, s.cfg), `"ok":false`) == 2
	})
	var lines []audit.Event
	s.must(json.Unmarshal(s.expect("admin", "GET /api/v1/access/audit/events?q=topic:sale", "", 200, ""), &lines))
	for request, want := range map[string][]string{
		withdrawn: {"approve-request false"},
		approved:  {"approve-request true"},
		failed:    {"carry-out-request false", "approve-request true"},
	} {
		var got []string
		for _, line := range lines {
			if line.Who == "User:admin" && line.Resource == "request:"+path.Base(request)+" topic:sale" {
				got = append(got, fmt.Sprint(line.Operation, " ", line.OK))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the log has %q, want %q", got, want)
		}
	}
}
