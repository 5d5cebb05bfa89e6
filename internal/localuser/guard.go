package localuser

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/user"
	"slices"
	"strconv"
	"sync"
)

// Setting lists the further users whom a server without users serves.
const Setting = "allow.local.users"

// Refusal is the error for a client that a guard does not admit. Its text is for that client. It names [Setting], and fits
// the 255 bytes that AMQP has for a reason.
type Refusal struct {
	// Token admits the client nevertheless, if the client knows it. It is empty where the system tells who a client is.
	Token string

	reason string
}

func (r *Refusal) Error() string { return r.reason }

// PeerFunc returns the id of the user who owns the other end of a connection.
type PeerFunc func(net.Conn) (uid int, err error)

// Guard decides which clients a server without users serves. It is safe for concurrent use.
type Guard struct {
	allowed []int
	peerOf  PeerFunc
	canTell func() bool // whether peerOf works on this system
	token   string
}

// NewGuard returns a guard that also admits some users, given by name or id. peerOf is [PeerOf], except in tests.
func NewGuard(further []string, peerOf PeerFunc) (*Guard, error) {
	g := &Guard{allowed: []int{0, os.Geteuid()}, peerOf: peerOf, token: rand.Text()}
	g.canTell = sync.OnceValue(g.recognizesItself)

	for _, name := range further {
		id := name
		if account, err := user.Lookup(name); err == nil {
			id = account.Uid
		}
		uid, err := strconv.ParseUint(id, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("%s: the user %q is not known on this machine. Give its number, which id -u NAME prints",
				Setting, name)
		}
		g.allowed = append(g.allowed, int(uid))
	}
	return g, nil
}

// recognizesItself reports whether the system names the right user for a connection that this process makes to itself.
// A kernel without sock_diag gives the same error as for a closed socket, so only a trial tells them apart.
func (g *Guard) recognizesItself() bool {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return false
	}
	defer listener.Close()

	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		return false
	}
	defer client.Close()

	for {
		conn, err := listener.Accept()
		if err != nil {
			return false
		}
		uid, err := g.peerOf(conn)
		_ = conn.Close()
		if conn.RemoteAddr().String() == client.LocalAddr().String() { // otherwise another process was faster
			return err == nil && uid == os.Geteuid()
		}
	}
}

// Check returns nil if the client of a connection is admitted. Call it soon after the connection was accepted, since a client
// that has closed its socket is refused.
func (g *Guard) Check(conn net.Conn) *Refusal {
	const rule = "the server has no users, so it serves only its own user, root, and those in the setting " + Setting

	if !g.canTell() {
		return &Refusal{Token: g.token, reason: "the server has no users, and this system can't check " + Setting +
			". Send its token as the password: see penstock/tokens/" + conn.LocalAddr().String() +
			" in the configuration folder of its user"}
	}

	switch uid, err := g.peerOf(conn); {
	case err != nil:
		return &Refusal{reason: fmt.Sprintf("%s. The user of this client is not known: %v", rule, err)}
	case !slices.Contains(g.allowed, uid):
		return &Refusal{reason: fmt.Sprintf("%s. This client has the user id %d: add it there, or create a user with "+
			"penstock user create", rule, uid)}
	}
	return nil
}
