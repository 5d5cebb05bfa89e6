package localsocket

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSocketWithALongPathReplacesAStaleOne(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("long", 50))
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(Path(dir), nil, 0o666); err != nil {
		t.Fatal(err)
	}

	l, err := Listen(dir, func(why string) { t.Error(why) })
	if err != nil {
		t.Fatal(err)
	}
	client, err := Dial(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	if uid := conn.(*Conn).UID; uid != os.Geteuid() {
		t.Errorf("the client has user id %d", uid)
	}
	if info, err := os.Stat(Path(dir)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the socket is %v, %v", info, err)
	}
	_ = l.Close()
	if _, err := os.Stat(Path(dir)); err == nil {
		t.Error("the socket is still there after Close")
	}
}
