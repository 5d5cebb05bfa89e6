package wire

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/connect-api"
)

func TestFindingWithInvalidUTF8CanBeSent(t *testing.T) {
	finding := connectapi.Finding{Errors: []string{"no table caf\xe9"}, Warnings: []string{"\xff"}}

	messages := EncodeFindings([]connectapi.Finding{finding})

	if _, err := proto.Marshal(messages[0]); err != nil {
		t.Error(err)
	}
}
