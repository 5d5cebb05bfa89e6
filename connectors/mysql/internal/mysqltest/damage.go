package mysqltest

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// DamageLog ends the server, damages the last file of its binary log, and starts it again. kind is one of these:
//
//	torn      the file ends with the first part of another event, as when the disk was full
//	flipped   a byte of its last transaction is wrong
//	deleted   the file is gone, but the index still lists it
//	unlisted  the file is gone from the index, too
//
// Except for torn, a new file is begun first.
func (s *Server) DamageLog(t testing.TB, kind string) {
	t.Helper()
	files := s.Query(t, "SHOW BINARY LOGS")
	name := files[len(files)-1][0]
	path := filepath.Join(s.dir, "data", name)
	s.Exec(t, "FLUSH LOCAL ENGINE LOGS")
	if kind == "torn" {
		s.Kill()
	} else {
		s.Exec(t, "FLUSH LOCAL BINARY LOGS")
		s.Stop()
	}

	switch kind {
	case "torn":
		const header = "\x01\x02\x03\x04\x02\x01\x00\x00\x00\xc8\x00\x00\x00\x00\x00\x00\x00\x00\x00" // of 200 bytes
		editFile(t, path, func(log []byte) []byte { return append(log, header+"begun"...) })
	case "flipped":
		const fromEnd = 82 // before the events that end the transaction and the file
		editFile(t, path, func(log []byte) []byte {
			log[len(log)-fromEnd] ^= 0xff
			return log
		})
	case "deleted":
		must(t, os.Remove(path))
	case "unlisted":
		must(t, os.Remove(path))
		index := strings.TrimSuffix(path, filepath.Ext(path)) + ".index"
		editFile(t, index, func(list []byte) []byte { return bytes.ReplaceAll(list, []byte("./"+name+"\n"), nil) })
	default:
		t.Fatalf("the damage %q is not known", kind)
	}
	must(t, s.Start())
}

func editFile(t testing.TB, path string, edit func([]byte) []byte) {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, edit(content), 0o600))
}
