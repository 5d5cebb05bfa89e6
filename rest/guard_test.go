package rest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/access/servertls"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/deadletter"
)

// newSecuredConfig returns the configuration of a server with the super user admin, and the user shop, who has no rights.
func newSecuredConfig(t *testing.T) Config {
	cfg := newConfig(t)
	cfg.WorkerID, cfg.Security.AuditDir = cfg.Listeners[0].Addr().String(), t.TempDir()
	log := audit.New(audit.Config{Dir: cfg.Security.AuditDir}, cfg.Log)
	t.Cleanup(func() { _ = log.Close() })

	cfg.Security.Access, _ = accesstest.NewStore(access.Config{Audit: log})
	accesstest.PutUser(t, cfg.Security.Access, access.User{Name: "admin", IsSuper: true})
	accesstest.PutUser(t, cfg.Security.Access, access.User{Name: "shop"})
	return cfg
}

// requestAs returns a request such as "GET /connectors". With the user "" it has no login.
func requestAs(user, line, body string) *http.Request {
	method, path, _ := strings.Cut(line, " ")
	request := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	if user != "" {
		request.SetBasicAuth(user, user+"-secret")
	}
	return request
}

func expectAnswer(t *testing.T, s *Server, request *http.Request, status int, text string) *httptest.ResponseRecorder {
	t.Helper()
	answer := httptest.NewRecorder()
	s.endpoints[0].Handler.ServeHTTP(answer, request)
	if answer.Code != status || !strings.Contains(answer.Body.String(), text) {
		t.Errorf("%s %s: %d %s, want %d with %s", request.Method, request.URL.Path, answer.Code, answer.Body, status, text)
	}
	return answer
}

func serveUntilCleanup(t *testing.T, s *Server) {
	ended := make(chan error, 1)
	go func() { ended <- s.Serve() }()
	t.Cleanup(func() {
		if err := errors.Join(s.Shutdown(context.Background()), <-ended); err != nil {
			t.Error(err)
		}
	})
}

func readAuditLog(t *testing.T, cfg Config) (lines string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(cfg.Security.AuditDir, "*"))
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		lines += string(content)
	}
	return lines
}

func refusalsFor(t *testing.T, s *Server, reason string) float64 {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(s.refusals.WithLabelValues(reason))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families[0].GetMetric()[0].GetCounter().GetValue()
}

func allRoutes(s *Server) gin.RoutesInfo {
	engine := s.newEngine()
	if s.cfg.Schemas == nil {
		schemaHandlers{}.routeAll(engine)
	}
	for _, add := range s.allRoutes() {
		add(engine)
	}
	return engine.Routes()
}

func TestEachRouteHasARowOfRights(t *testing.T) {
	changesNothing := regexp.MustCompile(`^GET |/validate$|/search$|/session$|^POST /compatibility/|^POST /subjects/:subject$| /api/v1/access/`)
	onlyPublishesOrTries := regexp.MustCompile(`^POST /buses/:bus/(events|webhooks/:webhook|test)$|^POST /pipelines/:name/loads$`)

	used := map[string]bool{}
	for _, route := range allRoutes(New(newConfig(t), &fakeWorker{})) {
		row := rowOf(route.Method, route.Path)
		used[row] = true
		if r, exists := rights[row]; !exists {
			t.Errorf("%s has no row", row)
		} else if r.change == "" && !changesNothing.MatchString(row) && !onlyPublishesOrTries.MatchString(row) {
			t.Errorf("%s is not audited", row)
		}
	}

	for row := range rights {
		if !used[row] {
			t.Errorf("%s has no route", row)
		}
	}
}

func TestARouteWithoutARowIsRefused(t *testing.T) {
	cfg := newSecuredConfig(t)
	s := newServer(cfg, nil)
	s.addEndpoint(&endpoint{listener: cfg.Listeners[0]}, func(engine *gin.Engine) { engine.GET("/new", func(*gin.Context) {}) })

	expectAnswer(t, s, requestAs("admin", "GET /new", ""), 500, "no row")
}

func TestStrangersAndUsersWithoutRightsGetNothing(t *testing.T) {
	s := New(newSecuredConfig(t), &fakeWorker{isReady: true, isStarted: true})
	fill := strings.NewReplacer(":name", "a%2Fb%20c", ":task", "0", ":id", "0:0", ":class", "x", ":logger", "root", ":user", "admin")
	isForAll := regexp.MustCompile(`^GET /(|health.*|openapi.json|connectors|connectors/:name/topics|pipelines|api/v1/alerts)$`)
	isOfConsole := regexp.MustCompile(` /ui|/session$|^GET /api/v1/(overview|connectors|series|topics|groups|table-events)$`)
	isOfRegistry := regexp.MustCompile(` /(contexts|schemas|subjects|compatibility|config|mode|v1)`) // internal/test/e2e has a registry

	for _, route := range allRoutes(s) {
		row := rowOf(route.Method, route.Path)
		line := route.Method + " " + fill.Replace(route.Path) + "?connector=no-status"
		if strings.HasPrefix(route.Path, "/api/v1/alerts") {
			line, _, _ = strings.Cut(line, "?") // these know no such parameter
		}
		if !rights[row].isPublic {
			answer := expectAnswer(t, s, requestAs("", line, `{}`), 401, "")
			if !strings.HasPrefix(answer.Header().Get("WWW-Authenticate"), "Basic") {
				t.Errorf("%s has no challenge", line)
			}
		}
		if isForAll.MatchString(row) || isOfConsole.MatchString(row) || isOfRegistry.MatchString(row) {
			continue
		}

		answer := httptest.NewRecorder()
		s.endpoints[0].Handler.ServeHTTP(answer, requestAs("shop", line, `{}`))
		isRefused := answer.Code == 403 || answer.Code == 404 || rights[row].isPublic && answer.Code == 400
		if !isRefused {
			t.Errorf("%s: %d %s", line, answer.Code, answer.Body)
		}
	}

	expectAnswer(t, s, requestAs("shop", "GET /connectors", ""), 200, "[]")
	expectAnswer(t, s, requestAs("shop", "GET "+existingPath+"/topics", ""), 200, `"topics":[]`)
	expectAnswer(t, s, requestAs("shop", "GET /health", ""), 200, "The details are for")
	expectAnswer(t, s, requestAs("admin", "GET /health", ""), 200, "completed startup")
}

func TestCreatingDoesNotAllowToReplace(t *testing.T) {
	cfg := newSecuredConfig(t)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Connector, "*", access.Create)
	hiding := access.Rule{Subject: "User:shop", IsDenial: true, Operation: access.Describe, Type: access.Connector, Name: existing, From: "*"}
	accesstest.Change(t, cfg.Security.Access, func(c *access.Changes) error { return c.AddRule(hiding) })
	s := New(cfg, &fakeWorker{isReady: true})

	expectAnswer(t, s, requestAs("shop", "PUT /connectors/new/config", `{}`), 201, "")
	expectAnswer(t, s, requestAs("shop", "PUT "+existingPath+"/config", `{}`), 403, "alter-configs")
	expectAnswer(t, s, requestAs("shop", "POST /connectors", `{"name":"a/b c","config":{}}`), 403, "describe")
	expectAnswer(t, s, requestAs("shop", "POST "+existingPath, `{}`), 403, "describe")
}

// sinkWorker is a worker whose connectors have the dead letter topic dead, with a record from the topic orders.
type sinkWorker struct{ *fakeWorker }

func (sinkWorker) Info(string) (api.ConnectorInfo, error) {
	return api.ConnectorInfo{Config: map[string]string{"errors.deadletterqueue.topic.name": "dead"}}, nil
}

func (sinkWorker) Replay(context.Context, string, deadletter.ReplayRequest) (api.ReplayResult, error) {
	return api.ReplayResult{Items: []api.ReplayOutcome{{Topic: "orders"}}}, nil
}

func (sinkWorker) StartReload(context.Context, string, api.ReloadRequest) (api.ReloadInfo, error) {
	return api.ReloadInfo{}, fmt.Errorf("a secret: %w", access.ErrDenied)
}

func TestReplaysAndReloadsNeedRightsOnWhatTheyTouch(t *testing.T) {
	cfg := newSecuredConfig(t)
	store, s := cfg.Security.Access, New(cfg, sinkWorker{&fakeWorker{isReady: true}})
	accesstest.Allow(t, store, "User:shop", access.Connector, "sink", access.All)
	const replay, reload = "POST /api/v1/connectors/sink/dlq/replay", "POST /api/v1/connectors/sink/reload"

	expectAnswer(t, s, requestAs("shop", "GET /api/v1/connectors/sink/dlq", ""), 403, "read on topic dead")
	accesstest.Allow(t, store, "User:shop", access.Topic, "dead", access.Read)
	expectAnswer(t, s, requestAs("shop", replay, `{"ids":["0:0"]}`), 403, "write on topic orders")
	accesstest.Allow(t, store, "User:shop", access.Topic, "orders", access.Write)
	expectAnswer(t, s, requestAs("shop", replay, `{"ids":["0:0"],"topic":"bank"}`), 403, "write on topic bank")
	expectAnswer(t, s, requestAs("shop", replay, `{"ids":["0:0"]}`), 200, "orders")

	expectAnswer(t, s, requestAs("shop", reload, `{"from_snapshot":"source"}`), 403, "alter on connector source")
	expectAnswer(t, s, requestAs("shop", reload, `{}`), 403, "a secret: denied") // by the worker
}

func TestChangesAreAuditedWithoutSecrets(t *testing.T) {
	cfg := newSecuredConfig(t)
	s := New(cfg, &fakeWorker{isReady: true})

	config := `{"db.password":"canary","url":"https://me:canary@host/","dsn":"host=a;pwd=canary","tasks.max":"7"}`
	expectAnswer(t, s, requestAs("admin", "PUT "+existingPath+"/config", config), 200, "")
	written := readAuditLog(t, cfg)
	expectAnswer(t, s, requestAs("admin", "DELETE /connectors/none", ""), 404, "")

	if !regexp.MustCompile(`"op":"put-config".*"before":\{"html".*"tasks.max":"7"`).MatchString(written) || strings.Contains(written, "canary") {
		t.Errorf("the audit log has:\n%s", written)
	}
	testenv.Eventually(t, 10*time.Second, "the failure is audited", func() bool { return strings.Contains(readAuditLog(t, cfg), "status 404") })
}

func TestOneUserCannotEraseTheAuditLog(t *testing.T) {
	tier.In(t, tier.Chaos)
	cfg := newSecuredConfig(t)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Connector, "*", access.AlterConfigs)
	s := New(cfg, &fakeWorker{isReady: true})
	put := func(user string, keyBytes, status int, text string) {
		t.Helper()
		body := `{"` + strings.Repeat("<", keyBytes) + `":""}` // each takes six bytes in the log
		expectAnswer(t, s, requestAs(user, "PUT "+existingPath+"/config", body), status, text)
	}

	put("shop", 3<<18, 429, "and the limit is")
	for range 5 {
		put("shop", 1<<19, 200, "")
	}
	put("shop", 1<<19, 429, "too many changes")
	put("admin", 1<<19, 200, "")
}

func TestOneUserLeavesMemoryForTheBodiesOfOthers(t *testing.T) {
	store, budget := newSecuredConfig(t).Security.Access, newBodyBudget(16*maxBodySize)
	reserve := func(user string) (release func(), fits bool) {
		return budget.reserveFor(store.NewSession(access.Origin{}, access.Identity{User: user}), maxBodySize)
	}

	for i := range 5 {
		release, fits := reserve("shop")
		defer release()
		if fits != (i < 4) {
			t.Errorf("body %d fits: %v", i, fits)
		}
	}
	if _, fits := reserve("ann"); !fits {
		t.Error("another user's body does not fit")
	}
}

func TestOneBodyCannotExceedTheShareOfItsUser(t *testing.T) {
	store, budget := newSecuredConfig(t).Security.Access, newBodyBudget(4*maxBodySize)

	for user, want := range map[string]bool{"shop": false, "admin": true} {
		release, fits := budget.reserveFor(store.NewSession(access.Origin{}, access.Identity{User: user}), maxBodySize+1)
		release()
		if fits != want {
			t.Errorf("the body of %s fits: %v", user, fits)
		}
	}
}

func TestNothingButHealthIsServedUntilTheUsersAreKnown(t *testing.T) {
	cfg := newConfig(t)
	cfg.Security.KnowsAccess = func() bool { return false }
	s := New(cfg, &fakeWorker{isReady: true, isStarted: true})

	for _, path := range []string{"/", "/connectors", "/metrics", "/admin/loggers", "/api/v1/access/users"} {
		expectAnswer(t, s, requestAs("", "GET "+path, ""), 503, "users and ACLs")
	}
	expectAnswer(t, s, requestAs("", "GET /health/live", ""), 200, "")
}

func TestHostileRequestsAreRefusedAndCounted(t *testing.T) {
	s := New(newSecuredConfig(t), &fakeWorker{isReady: true})
	form := requestAs("admin", "PUT /connectors/c/config", `{}`)
	form.Header.Set("Content-Type", "text/plain")
	rebound := requestAs("admin", "GET /connectors", "")
	rebound.Host = "evil.example"

	expectAnswer(t, s, form, 415, "application/json")
	expectAnswer(t, s, rebound, 421, "rest.allowed.hosts")
	expectAnswer(t, s, requestAs("admin", "POST /connectors", `{"name":"a","config":{"name":"a"},"n\u0061me":"b"}`), 400, "twice")
	expectAnswer(t, s, requestAs("admin", "POST /connectors", strings.Repeat("[", maxJSONDepth+1)), 400, "nested")
	for range 10 {
		expectAnswer(t, s, requestAs("nobody", "GET /connectors", ""), 401, "not valid")
	}
	expectAnswer(t, s, requestAs("nobody", "GET /connectors", ""), 429, "too many")

	for _, reason := range []string{badContentType, badHost, jsonDuplicateKey, jsonTooDeep, tooManyFailures} {
		if count := refusalsFor(t, s, reason); count != 1 {
			t.Errorf("%s was counted %v times", reason, count)
		}
	}
}

func TestConnectionsThatDoNotLogInMakeRoomForOthers(t *testing.T) {
	cfg := newSecuredConfig(t)
	cfg.Limits = admission.DefaultLimits()
	cfg.Limits.Pending = 1
	s := New(cfg, &fakeWorker{isReady: true})
	serveUntilCleanup(t, s)

	var conns []net.Conn
	for range 2 {
		conn, err := net.Dial("tcp", cfg.WorkerID)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conns = append(conns, conn)
	}
	fmt.Fprintf(conns[1], "GET / HTTP/1.1\r\nHost: localhost\r\nLong: %s\r\n\r\n", strings.Repeat("x", 2*maxHeaderSize))

	testenv.Eventually(t, 10*time.Second, "both are counted", func() bool {
		return refusalsFor(t, s, admission.TooManyPending) == 1 &&
			refusalsFor(t, s, badHeaders) == 1
	})
}

// hangingWorker is a worker whose pauses take until their context ends.
type hangingWorker struct {
	*fakeWorker
	onPause func(*access.Session)
}

func (w hangingWorker) Pause(ctx context.Context, _ string) error {
	w.onPause(access.FromContext(ctx))
	<-ctx.Done()
	return ctx.Err()
}

func TestACallEndsWithItsSession(t *testing.T) {
	cfg := newSecuredConfig(t)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Connector, "*", access.Alter)
	s := New(cfg, hangingWorker{&fakeWorker{isReady: true}, func(session *access.Session) {
		accesstest.EditUser(t, cfg.Security.Access, session.User, func(u *access.User) { u.IsDisabled = true })
	}})

	expectAnswer(t, s, requestAs("shop", "PUT /connectors/c/pause", ""), 403, "no longer valid")
}

func TestForgedOldAndReplayedCallsOfWorkersAreRefused(t *testing.T) {
	cfg := newSecuredConfig(t)
	cfg.WorkerID = "localhost"
	key := peer.Default.NewKey(time.Now())
	s := New(cfg, &fakeWorker{isReady: true, sessionKey: key})
	const line, body = "PUT /connectors/new/config?forward=true", `{"a":"1"}`
	sign := func(key peer.Key, line string, at time.Time) string {
		request := requestAs("", line, "")
		key.SignForwarded(request, []byte(body), peer.Caller{User: "admin"}, at)
		return request.Header.Get(peer.ForwardedHeader)
	}
	expect := func(header, line, body string, status int, text string) {
		t.Helper()
		request := requestAs("", line, body)
		request.Header.Set(peer.ForwardedHeader, header)
		expectAnswer(t, s, request, status, text)
	}

	valid := sign(key, line, time.Now())
	expect(valid, "PATCH /connectors/new/config?forward=true", body, 403, "does not hold")
	expect(valid, "PUT /connectors/other/config?forward=true", body, 403, "does not hold")
	expect(valid, line+"&more", body, 403, "does not hold")
	expect(valid, line, body, 201, "")
	expect(valid, line, body, 403, "used before")
	expect(sign(key, line, time.Now()), line, `{"a":"2"}`, 403, "body")
	expect(sign(key, line, time.Now().Add(-2*time.Minute)), line, body, 403, "too old")
	expect(sign(peer.Default.NewKey(key.Created), line, time.Now()), line, body, 403, "does not hold")
	expect(sign(key, "POST /api/v1/access/users", time.Now()), "POST /api/v1/access/users", body, 403, "do not forward")
	expect(sign(key, "GET /pipelines?forward=true", time.Now()), "GET /pipelines?forward=true", body, 200, "[]")
	expect("v1 nonsense", line, body, 403, "malformed")
}

func TestTheSignedCallsOfWorkersCannotBeReplayed(t *testing.T) {
	key := peer.Default.NewKey(time.Now())
	cfg := newSecuredConfig(t)
	s := New(cfg, &fakeWorker{isReady: true, sessionKey: key})

	for _, line := range []string{"POST /connectors/c/tasks", "PUT /connectors/c/fence"} {
		original := requestAs("", line, "[]")
		original.URL.Host = cfg.WorkerID
		peer.Default.Sign(key, original.Header, []byte("[]"))
		key.SignForwarded(original, []byte("[]"), peer.Self, time.Now())
		again, stripped, ofUser := requestAs("", line, "[]"), requestAs("", line, "[]"), requestAs("shop", line, "[]")
		again.Header = original.Header.Clone()
		peer.Default.Sign(key, stripped.Header, []byte("[]"))
		peer.Default.Sign(key, ofUser.Header, []byte("[]"))

		expectAnswer(t, s, original, http.StatusNoContent, "")
		expectAnswer(t, s, again, http.StatusForbidden, "used before")
		expectAnswer(t, s, stripped, http.StatusForbidden, peer.ForwardedHeader)
		expectAnswer(t, s, ofUser, http.StatusForbidden, peer.ForwardedHeader)
	}
}

func TestABodyWithoutLoginIsNotParsedBeforeItsSignatureIsChecked(t *testing.T) {
	const body = `{"a":1,"a":2}`
	s := New(newSecuredConfig(t), &fakeWorker{isReady: true, sessionKey: peer.Default.NewKey(time.Now())})

	for _, call := range []string{"POST /connectors/c/tasks", "PUT /connectors/c/fence", "POST /pipelines/p/loads"} {
		request := requestAs("", call, body)
		peer.Default.Sign(peer.Default.NewKey(time.Now()), request.Header, []byte(body))
		expectAnswer(t, s, request, http.StatusForbidden, "")
	}
}

func TestNoWorkerGetsTheCallersPassword(t *testing.T) {
	leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, `{"error_code":401,"message":"log in"}`)
	}))
	defer leader.Close()
	s := New(newSecuredConfig(t), &fakeWorker{isReady: true, leaderURL: leader.URL, sessionKey: peer.Default.NewKey(time.Now())})
	defer s.peers.client.CloseIdleConnections()

	expectAnswer(t, s, requestAs("admin", "PUT /connectors/c/config", `{}`), 401, "log in")
}

func TestTokensAndCertificatesLogInOverTLS(t *testing.T) {
	authority, issuer, cfg := testenv.NewAuthority(t), testenv.NewIssuer(t), newSecuredConfig(t)
	settings := map[string]string{
		"ssl.keystore.location":   authority.Issue("localhost").File,
		"ssl.truststore.location": authority.File,
		"ssl.crl.location":        authority.CRLFile,
		"ssl.client.auth":         "requested",
	}
	var tlsErr, tokensErr error
	cfg.Listeners[0] = httpsListener{cfg.Listeners[0]}
	cfg.TLS, tlsErr = servertls.New(settings, cfg.Log)
	cfg.Security.Tokens, tokensErr = login.NewTokens(issuer.Settings(""), cfg.Log)
	if err := errors.Join(tlsErr, tokensErr); err != nil {
		t.Fatal(err)
	}
	accesstest.Allow(t, cfg.Security.Access, "User:CN=robot", access.Connector, "no-*", access.Describe)
	serveUntilCleanup(t, New(cfg, &fakeWorker{isReady: true}))
	newClient := func(config *tls.Config) *http.Client {
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
		t.Cleanup(client.CloseIdleConnections)
		return client
	}

	request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+cfg.WorkerID+"/connectors", nil)
	request.Header.Set("Authorization", "Bearer "+issuer.Token("admin", nil))
	answer, err := newClient(authority.ClientConfig()).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if body, _ := io.ReadAll(answer.Body); !strings.Contains(string(body), existing) {
		t.Errorf("with a token: %s", body)
	}

	certificate := authority.Issue("robot")
	robot := api.Client{Base: "https://" + cfg.WorkerID, HTTP: newClient(authority.ClientConfig(certificate))}
	if names, err := robot.Connectors(t.Context()); err != nil || fmt.Sprint(names) != "[no-status]" {
		t.Errorf("with a certificate: %v, %v", names, err)
	}
	authority.Revoke(certificate)
	cfg.TLS.Reload()
	if names, err := robot.Connectors(t.Context()); err == nil {
		t.Errorf("with a revoked certificate, on an open connection: %v", names)
	}
}
