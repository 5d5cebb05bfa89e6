package access

import (
	"runtime"
	"strings"
	"testing"
	"unsafe"
	"weak"
)

func TestANoteAboutADenialDoesNotKeepALongName(t *testing.T) {
	session := NewStore(Config{}).NewSession(Origin{}, Identity{User: "eve"})
	name := strings.Repeat("x", 1<<20)
	whole := weak.Make(unsafe.StringData(name))

	explain := session.explainLater(Read, Topic, name)
	runtime.GC()

	if whole.Value() != nil {
		t.Error("it is still in memory")
	}
	runtime.KeepAlive(explain)
}
