package sqldb

import "testing"

// The driver would decode it, and log in through the socket as the server's own user.
func TestThePathOfASocketIsNoHost(t *testing.T) {
	if err := new(jdbcURL).addHost("%2Frun%2Fpostgresql:5432"); err == nil {
		t.Error("it is accepted")
	}
}
