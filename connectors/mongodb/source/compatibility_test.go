package source

import (
	"fmt"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/drivertest"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/xoptions"
)

// mockDeployment returns a deployment that gives some responses in turn, which are Extended JSON. It opens no connection.
func mockDeployment(t *testing.T, responses ...string) deployment {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	documents := make([]bson.D, len(responses))
	for i, response := range responses {
		check(bson.UnmarshalExtJSON([]byte(response), false, &documents[i]))
	}
	o := options.Client()
	check(xoptions.SetInternalClientOptions(o, "deployment", drivertest.NewMockDeployment(documents...)))
	client, err := mongo.Connect(o)
	check(err)

	s, err := newSettings(map[string]string{uriKey: "mongodb://127.0.0.1", "topic.prefix": "p"})
	check(err)
	return deployment{s, client}
}

func TestAServerThatCannotResumeAChangeStreamIsRefused(t *testing.T) {
	const (
		members = `{"ok": 1, "hosts": ["db1:27017"]}`
		ping    = `{"ok": 1, "operationTime": {"$timestamp": {"t": 1800000000, "i": 1}}}`
		token   = "826B49D200000000012B0429296E1404"
	)
	stream := func(token string) string {
		return fmt.Sprintf(`{"ok": 1, "cursor": {"id": {"$numberLong": "0"}, "ns": "admin.$cmd.aggregate", "firstBatch": [],
			"postBatchResumeToken": {"_data": %q}}}`, token)
	}

	for want, responses := range map[string][]string{
		"":                                {members, ping, stream(token), stream(token)},
		"the server is Amazon DocumentDB": {`{"ok": 1, "hosts": ["shop.c0ffee.eu-west-1.docdb.amazonaws.com:27017"]}`},
		"are not those of MongoDB. Amazon DocumentDB is not supported": {members, ping, stream("016b49d20000000001")},
		"refuses startAfter. Amazon DocumentDB is not supported": {
			members, ping, stream(token), `{"ok": 0, "code": 40415, "errmsg": "BSON field '$changeStream.startAfter' is an unknown field."}`,
		},
	} {
		err := mockDeployment(t, responses...).checkChangeStreams(t.Context())

		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
	}
}
