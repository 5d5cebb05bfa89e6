package pipelines

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/penstockio/penstock/internal/test/testenv"
)

const (
	iamUser      = "iam_user"
	iamRegion    = "eu-west-1"
	iamAccessKey = "AKIDSTANDIN"
	iamSecretKey = "stand-in-secret"
)

// awsVariables returns the environment in which the SDK finds only the stand-in's access key, with a secret.
func awsVariables(secret string) []string {
	return []string{
		"AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
		"AWS_PROFILE=", "AWS_REGION=" + iamRegion, "AWS_ACCESS_KEY_ID=" + iamAccessKey, "AWS_SECRET_ACCESS_KEY=" + secret,
	}
}

// rdsStandIn stands before a real database, and logs users in as Amazon RDS does: it asks for the password as clear text within
// TLS, and checks that it is a token with a valid signature.
type rdsStandIn struct {
	db      *database
	backend *url.URL
	port    int
	tls     *tls.Config
	caFile  string

	tokens             atomic.Int32 // how many it has got
	refusesReplication atomic.Bool  // as without rds.iam_auth_for_replication

	mu        sync.Mutex
	notBefore time.Time // earlier tokens have expired
	clients   []net.Conn
}

func startRDS(db *database) *rdsStandIn {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(db.t, err)
	r := &rdsStandIn{db: db, port: listener.Addr().(*net.TCPAddr).Port}
	authority := testenv.NewAuthority(db.t)
	r.tls, r.caFile = &tls.Config{Certificates: []tls.Certificate{authority.Issue("rds").Certificate}}, authority.File
	r.backend, err = url.Parse(db.url)
	must(db.t, err)
	db.t.Cleanup(func() {
		listener.Close()
		r.disconnectAll()
	})

	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			r.mu.Lock()
			r.clients = append(r.clients, client)
			r.mu.Unlock()
			go r.serve(client)
		}
	}()
	return r
}

// address is where a tunnel finds the stand-in.
func (r *rdsStandIn) address() string { return fmt.Sprint(testenv.BehindBastion, ":", r.port) }

// url verifies only the authority, since the certificate lacks the name behind the tunnel.
func (r *rdsStandIn) url() string {
	return r.bareURL() + r.db.either("?ssl-mode=verify_ca&ssl-ca=", "?sslmode=verify-ca&sslrootcert=") + r.caFile
}

func (r *rdsStandIn) bareURL() string {
	return fmt.Sprintf("%s://%s@%s/%s", r.backend.Scheme, iamUser, r.address(), r.db.name)
}

func (r *rdsStandIn) disconnectAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, client := range r.clients {
		client.Close()
	}
}

// expireTokens lets all tokens so far expire. Their times are in whole seconds, so it waits for the next one.
func (r *rdsStandIn) expireTokens() {
	next := time.Now().Truncate(time.Second).Add(time.Second)
	time.Sleep(time.Until(next))

	r.mu.Lock()
	defer r.mu.Unlock()
	r.notBefore = next
}

// accepts reports whether a token is valid.
func (r *rdsStandIn) accepts(user, token string) bool {
	r.tokens.Add(1)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.checkToken(user, token) == nil
}

// checkToken follows the description of Signature Version 4, and shares no code with the SDK.
func (r *rdsStandIn) checkToken(user, token string) error {
	u, err := url.Parse("https://" + token)
	if err != nil {
		return err
	}
	query := u.Query()
	signature, date := query.Get("X-Amz-Signature"), query.Get("X-Amz-Date")
	query.Del("X-Amz-Signature")
	signedAt, err := time.Parse("20060102T150405Z", date)
	if err != nil || signedAt.Before(r.notBefore) {
		return fmt.Errorf("the token from %q has expired", date)
	}

	scope := date[:8] + "/" + iamRegion + "/rds-db/aws4_request"
	if query.Get("Action") != "connect" || query.Get("DBUser") != user || query.Get("X-Amz-Credential") != iamAccessKey+"/"+scope {
		return fmt.Errorf("the token is for %v", query)
	}

	request := fmt.Appendf(nil, "GET\n/\n%s\nhost:%s\n\nhost\n%x", query.Encode(), r.address(), sha256.Sum256(nil))
	signed := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", date, scope, sha256.Sum256(request))
	key := []byte("AWS4" + iamSecretKey)
	for _, part := range append(strings.Split(scope, "/"), signed) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	if hex.EncodeToString(key) != signature {
		return errors.New("the signature is wrong")
	}
	return nil
}

func (r *rdsStandIn) serve(socket net.Conn) {
	defer socket.Close()
	logIn := r.logInToMySQL
	if r.db.kind == postgres {
		logIn = r.logInToPostgres
	}

	client := tls.Server(socket, r.tls)
	server, err := logIn(socket, client)
	if server != nil {
		defer server.Close()
	}
	if err != nil {
		return
	}

	go func() {
		_, _ = io.Copy(server, client)
		server.Close()
	}()
	_, _ = io.Copy(client, server)
}

var errRefused = errors.New("the login is refused")

func (r *rdsStandIn) logInToPostgres(socket, client net.Conn) (net.Conn, error) {
	request, _ := pgproto3.NewBackend(socket, socket).ReceiveStartupMessage()
	if _, wantsTLS := request.(*pgproto3.SSLRequest); !wantsTLS {
		return nil, errRefused
	}
	_, _ = socket.Write([]byte("S"))

	session := pgproto3.NewBackend(client, client)
	request, _ = session.ReceiveStartupMessage()
	startup, isStartup := request.(*pgproto3.StartupMessage)
	if !isStartup {
		return nil, errRefused
	}
	session.Send(&pgproto3.AuthenticationCleartextPassword{})
	_ = errors.Join(session.SetAuthType(pgproto3.AuthTypeCleartextPassword), session.Flush())
	response, _ := session.Receive()
	isRefused := startup.Parameters["replication"] != "" && r.refusesReplication.Load()
	if token, ok := response.(*pgproto3.PasswordMessage); isRefused || !ok || !r.accepts(startup.Parameters["user"], token.Password) {
		session.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28000", Message: "PAM authentication failed"})
		return nil, errors.Join(errRefused, session.Flush())
	}

	server, err := r.connectToPostgres(startup.Parameters)
	if err != nil {
		return nil, err
	}
	session.Send(&pgproto3.AuthenticationOk{})
	for name, value := range server.ParameterStatuses {
		session.Send(&pgproto3.ParameterStatus{Name: name, Value: value})
	}
	session.Send(&pgproto3.BackendKeyData{ProcessID: server.PID, SecretKey: server.SecretKey})
	session.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	return server.Conn, session.Flush()
}

func (r *rdsStandIn) connectToPostgres(parameters map[string]string) (*pgconn.HijackedConn, error) {
	config, err := pgconn.ParseConfig(r.db.url + "?sslmode=disable")
	if err != nil {
		return nil, err
	}
	delete(parameters, "user")
	delete(parameters, "database")
	config.RuntimeParams = parameters

	conn, err := pgconn.ConnectConfig(context.Background(), config)
	if err != nil {
		return nil, err
	}
	// After a slow write, the driver has a read under way, which would take the server's next response.
	if err := conn.SyncConn(context.Background()); err != nil {
		return nil, err
	}
	return conn.Hijack()
}

// logInToMySQL passes the handshake on to a server without TLS, as one of root, who has no password.
func (r *rdsStandIn) logInToMySQL(socket, client net.Conn) (net.Conn, error) {
	const tlsFlag, userOffset = 0x08, 32 // the flag is in the second byte of the capabilities
	server, err := net.Dial("tcp", r.backend.Host)
	if err != nil {
		return nil, err
	}

	greeting := readPacket(server)
	if len(greeting) < userOffset {
		return server, errRefused
	}
	greeting[bytes.IndexByte(greeting, 0)+15] |= tlsFlag
	writePacket(socket, 0, greeting)
	if wantsTLS := len(readPacket(socket)) == userOffset; !wantsTLS {
		return server, errRefused
	}

	response := readPacket(client)
	if len(response) <= userOffset {
		return server, errRefused
	}
	user, rest, _ := bytes.Cut(response[userOffset:], []byte{0})
	writePacket(client, 3, []byte("\xfemysql_clear_password\x00"))
	if token := bytes.TrimSuffix(readPacket(client), []byte{0}); !r.accepts(string(user), string(token)) {
		writePacket(client, 5, []byte("\xff\x15\x04#28000Access denied"))
		return server, errRefused
	}

	response[1] &^= tlsFlag
	afterPassword := rest[1+rest[0]:]
	writePacket(server, 1, slices.Concat(response[:userOffset], []byte("root\x00\x00"), afterPassword))
	writePacket(client, 5, readPacket(server))
	return server, nil
}

// readPacket returns the payload of a packet of MySQL, or nil if the connection has ended.
func readPacket(conn net.Conn) []byte {
	var header [4]byte
	if _, err := io.ReadFull(conn, header[:]); err != nil {
		return nil
	}
	payload := make([]byte, int(header[0])|int(header[1])<<8)
	if _, err := io.ReadFull(conn, payload); err != nil {
		return nil
	}
	return payload
}

// writePacket ignores errors, which the next read meets too.
func writePacket(conn net.Conn, sequence byte, payload []byte) {
	_, _ = conn.Write(append([]byte{byte(len(payload)), byte(len(payload) >> 8), 0, sequence}, payload...))
}
