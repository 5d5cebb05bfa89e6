package e2e

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestSinksUseTheAWSVariablesOfTheServer(t *testing.T) {
	tier.In(t, tier.Oracle)
	store := testenv.StartMinIO(t, "bucket")
	s := newServer(t, "lake", "iceberg")
	s.Env = []string{"AWS_ACCESS_KEY_ID=" + store.AccessKey, "AWS_SECRET_ACCESS_KEY=" + store.SecretKey, "AWS_REGION=us-east-1"}
	s.Start(t)
	produce(t, s, value("t", `{"n":1}`))

	iceberg := icebergSink(s, "t")
	iceberg["iceberg.catalog.type"], iceberg["iceberg.catalog.uri"] = "sql", "sqlite:"+filepath.Join(s.Dir, "catalog.db")
	iceberg["iceberg.catalog.warehouse"] = "s3://bucket/warehouse"
	iceberg["iceberg.catalog.s3.endpoint"] = store.URL
	lake := config{"connector.class": "lake", "topics": "t", "location": "s3://bucket/lake", "store.url": store.URL, "flush.size": "1"}

	for name, sink := range map[string]config{"iceberg": iceberg, "lake": lake} {
		sink["value.converter"], sink["value.converter.schemas.enable"] = jsonConverter, "false"
		s.Create(t, name, sink)
		testenv.Eventually(t, time.Minute, name+" has stored the record", func() bool { return committed(t, s, "connect-"+name, "t") == 1 })
	}
}
