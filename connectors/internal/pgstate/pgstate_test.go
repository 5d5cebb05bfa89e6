package pgstate

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestARefusalOfPgBouncerHasTheCodeOfItsCause(t *testing.T) {
	for message, want := range map[string]string{
		"SASL authentication failed":        "28P01",
		"password authentication failed":    "28P01",
		"certificate authentication failed": "28000",
		"no such user":                      "28000",
		"no such database: shop":            "3D000",
		"server conn crashed?":              "08P01",
		"query_wait_timeout":                "08P01",
	} {
		if got := Of(&pgconn.PgError{Code: "08P01", Message: message}); got != want {
			t.Errorf("%s: got %s, want %s", message, got, want)
		}
	}
}
