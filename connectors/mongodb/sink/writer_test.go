package sink

import (
	"testing"

	"go.mongodb.org/mongo-driver/v2/mongo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

func TestOnlyTheContentOfADocumentFailsItsRecord(t *testing.T) {
	const refused, retried, fatal = "refused", "retried", "fatal"
	for _, c := range []struct {
		name  string
		codes []int
		want  string
	}{
		{"DuplicateKey and DocumentValidationFailure", []int{11000, 121}, refused},
		{"a polygon that is not valid", []int{16755}, refused},
		{"NoProgressMade", []int{82}, retried},
		{"StaleConfig", []int{13388}, retried},
		{"DuplicateKey and NoProgressMade", []int{11000, 82}, retried},
		{"InternalError", []int{1}, fatal},
		{"Unauthorized", []int{13}, fatal},
	} {
		var failure mongo.BulkWriteException
		for _, code := range c.codes {
			failure.WriteErrors = append(failure.WriteErrors, mongo.BulkWriteError{WriteError: mongo.WriteError{Code: code}})
		}

		got := fatal
		if err := errorOfRows(failure); table.IsRejection(err) {
			got = refused
		} else if connectapi.KindOf(err) == connectapi.Transient {
			got = retried
		}

		if got != c.want {
			t.Errorf("%s is %s, want %s", c.name, got, c.want)
		}
	}
}

func TestAnErrorOfAnOverloadedServerIsRetried(t *testing.T) {
	labels, failure := []string{"SystemOverloadedError"}, mongo.WriteError{Code: 463}
	for _, err := range []error{
		mongo.CommandError{Code: 463, Labels: labels},
		mongo.CommandError{Code: 462, Labels: labels},
		mongo.WriteException{WriteErrors: mongo.WriteErrors{failure}, Labels: labels},
		mongo.BulkWriteException{WriteErrors: []mongo.BulkWriteError{{WriteError: failure}}, Labels: labels},
	} {
		if connectapi.KindOf(errorOfRows(err)) != connectapi.Transient || isRefusedCommand(err) {
			t.Errorf("%#v is not retried", err)
		}
	}
}
