package access

import (
	"fmt"
	"net"

	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/localuser"
)

// FirstUserAdvice is the part of an error that tells how to create the first user before a server runs.
const FirstUserAdvice = "set PENSTOCK_BOOTSTRAP_USER and PENSTOCK_BOOTSTRAP_PASSWORD_FILE to create the first user"

// OpenWarning is the warning for a listener that other machines can reach while the store is open.
const OpenWarning = "there are no users, so whoever reaches this address may do everything (allow.insecure.listeners)"

// OpenListenerError returns the error of a server that would be open to other machines. key is the setting with the address.
func OpenListenerError(key, address string) error {
	return fmt.Errorf("%s: other machines can reach %s, and there are no users, so they could do everything. Either %s, "+
		"or set allow.insecure.listeners=true", key, address, FirstUserAdvice)
}

// OriginOf returns where the client of a connection comes from. Each listener calls it once, for the socket that it has accepted.
func (s *Store) OriginOf(socket net.Conn, iface, listener string) Origin {
	origin := Origin{Interface: iface, Listener: listener, Address: admission.AddressOf(socket)}
	if s.cfg.LocalUsers != nil && s.IsOpen() { // I4
		origin.refusal = s.cfg.LocalUsers.Check(socket)
	}
	return origin
}

// RefusalOf returns why the store, which is open, does not serve a client. It returns nil if it does, or if it is not open.
func (s *Store) RefusalOf(from Origin) *localuser.Refusal {
	if from.refusal == nil || !s.IsOpen() {
		return nil
	}
	return from.refusal
}

// WithToken returns the origin of a client that has shown the token of its refusal.
func (o Origin) WithToken() Origin {
	o.refusal = nil
	return o
}
