package pgdump

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// relay lets pg_dump use a session until the program ends. The program is not asked for a password, and needs to know
// nothing of TLS, tunnels or tokens.
//
// If the session has an open transaction, pg_dump runs within it, and so sees what a rehearsal has changed. The statements
// with which pg_dump would begin its own transaction are then acknowledged without being run.
//
// Before version 16, pg_dump takes a round trip to lock each table. Those statements are acknowledged at once, and run
// together before its next query.
func relay(ctx context.Context, client net.Conn, session *pgconn.PgConn) error {
	defer client.Close()
	backend := pgproto3.NewBackend(client, client)
	if err := greet(backend, session); err != nil {
		return err
	}

	isInTransaction := session.TxStatus() == 'T'
	var locks []string
	for {
		message, _ := backend.Receive() // pg_dump reports a broken connection itself
		query, isQuery := message.(*pgproto3.Query)
		if !isQuery {
			return nil
		}

		isLock := strings.HasPrefix(query.String, "LOCK TABLE ")
		if isLock {
			locks = append(locks, query.String)
		}
		if len(locks) == locksPerRequest || len(locks) > 0 && !isLock {
			if areTaken, err := takeLocks(ctx, locks, session, backend); !areTaken {
				return err
			}
			locks = nil
		}

		if isLock || isInTransaction && transactionControl.MatchString(query.String) {
			backend.Send(&pgproto3.CommandComplete{CommandTag: []byte("SET")})
			backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'T'})
		} else if err := forward(ctx, query, session, backend); err != nil {
			return err
		}
		if err := backend.Flush(); err != nil {
			return err
		}
	}
}

var transactionControl = regexp.MustCompile(`^(BEGIN|SET TRANSACTION|COMMIT|ROLLBACK)\b`)

const locksPerRequest = 1000

// takeLocks runs some statements in one request, and reports whether all have succeeded. The client gets a refusal as the
// response to its present query, so the message names the statement that has failed.
func takeLocks(ctx context.Context, locks []string, session *pgconn.PgConn, backend *pgproto3.Backend) (bool, error) {
	taken, err := session.Exec(ctx, strings.Join(locks, ";\n")).ReadAll()
	refusal, isRefused := errors.AsType[*pgconn.PgError](err)
	if !isRefused || len(taken) >= len(locks) {
		return err == nil, err
	}

	message := fmt.Sprintf("%s, in %.300s", refusal.Message, locks[len(taken)])
	backend.Send(&pgproto3.ErrorResponse{Severity: refusal.Severity, Code: refusal.Code, Message: message})
	backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'E'})
	return false, backend.Flush()
}

// greet responds to the startup message of a client.
func greet(backend *pgproto3.Backend, session *pgconn.PgConn) error {
	first, err := backend.ReceiveStartupMessage()
	if err != nil {
		return err
	}
	if _, isStartup := first.(*pgproto3.StartupMessage); !isStartup {
		return errors.New("the client has not begun a plain session")
	}

	backend.Send(&pgproto3.AuthenticationOk{})
	parameters := []string{"server_version", "server_encoding", "client_encoding", "standard_conforming_strings", "is_superuser"}
	for _, name := range parameters {
		backend.Send(&pgproto3.ParameterStatus{Name: name, Value: session.ParameterStatus(name)})
	}
	backend.Send(&pgproto3.BackendKeyData{ProcessID: session.PID(), SecretKey: make([]byte, 4)})
	backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	return backend.Flush()
}

// forward runs a query, and passes the response on. It reads the whole response even if the client has gone, so that the
// session stays usable.
func forward(ctx context.Context, query *pgproto3.Query, session *pgconn.PgConn, backend *pgproto3.Backend) error {
	const messagesPerFlush = 256

	session.Frontend().SendQuery(query)
	if err := session.Frontend().Flush(); err != nil {
		return err
	}

	for count := 1; ; count++ {
		message, err := session.ReceiveMessage(ctx)
		if err != nil {
			return errors.Join(err, session.Close(ctx))
		}

		backend.Send(message)
		if _, isLast := message.(*pgproto3.ReadyForQuery); isLast {
			return nil
		}
		if count%messagesPerFlush == 0 {
			_ = backend.Flush() // the caller's flush fails too
		}
	}
}
