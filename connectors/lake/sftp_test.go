package lake

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestPageOfSFTPSinkListsTheKeys(t *testing.T) {
	keypage.CompareConnector(t, SFTPSink, "go test ./connectors/lake -run PageOfSFTP -update")
}

// The suite kills the plugin between commits. Even in a format that does not say what it holds, no record may come twice.
//
//tier:long It runs a hand-written connector with real servers.
func TestSFTPSinkPassesAcceptance(t *testing.T) {
	tier.In(t, tier.Full)
	server := testenv.StartSSHD(t)
	config := sinktest.With(server.Settings(), "sftp.working.dir="+server.Files+"/new", "flush.size=7",
		"format.class=io.confluent.connect.sftp.sink.format.json.JsonFormat")

	acceptance.Run(t, acceptance.Sink{
		Binary:    plugintest.Build(t, "connectors/cmd/penstock-connector-lake"),
		Connector: "sftp-sink",
		Config:    config,
		Wrong:     sinktest.With(config, "sftp.host.key.fingerprint=SHA256:other"),
		WrongKey:  "sftp.host.key.fingerprint",
		Check: func(t *testing.T, n int) {
			var got, want strings.Builder
			paths, _ := filepath.Glob(server.Files + "/new/topics/acceptance/partition=0/*")
			for _, path := range paths {
				content, _ := os.ReadFile(path)
				got.Write(content)
			}
			for i := range n {
				fmt.Fprintf(&want, "%q\n", acceptance.RecordText(i))
			}

			if !strings.HasPrefix(got.String(), want.String()) {
				t.Fatalf("the files have\n%s", &got)
			}
		},
	})
}
