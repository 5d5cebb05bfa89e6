package e2e

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/datagen"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestPagesListTheKeysOfDatagen(t *testing.T) {
	keypage.CompareConnector(t, datagen.Source, updatePages)
	keypage.CompareConnector(t, datagen.Blackhole, updatePages)
}

func TestFirstStepsRunAsTheyStand(t *testing.T) {
	t.Parallel()
	s := server(t, "datagen")
	sh := newShell(t, s.REST, s.Broker)
	script := commandsOf(t, "docs/connectors/datagen-source.md")[0]
	script = strings.NewReplacer("bin/penstock ", "", "examples/", testenv.Root()+"/examples/").Replace(script)
	commands := strings.Split(script, "\n")

	sh.expect(0, commands[0])
	sh.await(commands[1], `"itemid"`)
	sh.await(commands[2], "has dropped")
	sh.await("connector logs drain", "Struct{ordertime=")
	sh.expect(0, commands[3])
}
