package source

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestANewTableLeavesItsNameToThoseThatHaveIt(t *testing.T) {
	streams, byName := streamsByName{}, map[string]*tableStream{}
	for _, step := range []struct{ drops, adds, want string }{
		{adds: "public.users", want: "[]"},
		{adds: "public.orders", want: "[]"},
		{adds: "archive.users", want: "[public.users]"},
		{adds: "archive.Users", want: "[public.users archive.users]"},
		{adds: "old.Users", want: "[public.users archive.Users]"},
		{drops: "public.users", adds: "public.users", want: "[]"},
	} {
		if step.drops != "" {
			streams.remove(byName[step.drops])
		}
		namespace, table, _ := strings.Cut(step.adds, ".")
		s := &tableStream{name: tablestream.Name{Namespace: namespace, Table: table}}
		streams.add(s)

		s.namesakes, byName[step.adds] = streams.namesakesOf(s), s

		if got := fmt.Sprint(s.namesakes); got != step.want {
			t.Errorf("%s leaves its name to %s, want %s", step.adds, got, step.want)
		}
	}
}
