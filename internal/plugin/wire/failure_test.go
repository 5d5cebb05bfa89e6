package wire

import (
	"errors"
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestTheRemedyOfAnErrorSurvivesTheProtocol(t *testing.T) {
	for _, action := range []connectapi.Action{connectapi.ActionRebuild, ""} {
		cause := connectapi.WithRemedy(errors.New("the field has another type"), action)
		sent := connectapi.DataError(fmt.Errorf("writing: %w", cause))

		got := DecodeError(EncodeError(sent))

		if connectapi.RemedyOf(got) != action || connectapi.KindOf(got) != connectapi.Data || got.Error() != sent.Error() {
			t.Errorf("with %q, the error is %v, and has the remedy %q", action, got, connectapi.RemedyOf(got))
		}
	}
}
