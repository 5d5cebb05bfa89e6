package localsocket

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestALinkLeadsToTheSocketOfAFolderWithALongName(t *testing.T) {
	dataDir := filepath.Join(t.TempDir(), strings.Repeat("d", 2*maxAddressBytes))
	if err := os.Mkdir(dataDir, 0o700); err != nil {
		t.Fatal(err)
	}
	listener, err := Listen(dataDir, func(why string) { t.Error(why) })
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()

	err = withLink(dataDir, func(address string) error {
		conn, err := net.Dial("unix", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})

	if _, statErr := os.Stat(Path(dataDir)); err != nil || statErr != nil {
		t.Errorf("connecting: %v; the socket afterwards: %v", err, statErr)
	}
}
