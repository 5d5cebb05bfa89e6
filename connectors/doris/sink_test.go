package doris

import (
	"io"
	"math"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const plugin = "connectors/cmd/penstock-connector-doris"

var appliesChanges = []string{"converter.mode=debezium_ingestion", "enable.delete=true"}

type record = sinktest.Record

func TestMain(m *testing.M) { plugintest.Main(m, nil) }

// system is a stand-in, with the configuration that reaches it.
type system struct {
	*testenv.StreamLoad
	t       *testing.T
	product string
	config  map[string]string
}

func newSystem(t *testing.T, product string) *system {
	s := &system{StreamLoad: testenv.StartStreamLoad(t, product), t: t, product: product}
	host, port, _ := net.SplitHostPort(s.Address)
	s.config = map[string]map[string]string{
		"doris": {"doris.urls": host, "doris.http.port": port, "doris.user": "root", "doris.password": "secret", "doris.database": "shop"},
		"starrocks": {
			"starrocks.http.url": s.Address, "starrocks.username": "root", "starrocks.password": "secret", "starrocks.database.name": "shop",
		},
	}[product]
	return s
}

func onEach(t *testing.T, test func(*testing.T, *system)) {
	for _, product := range []string{"doris", "starrocks"} {
		t.Run(product, func(t *testing.T) { test(t, newSystem(t, product)) })
	}
}

func (s *system) start(settings ...string) *sinktest.Task {
	return sinktest.Start(s.t, plugin, s.product, "t", sinktest.With(s.config, settings...))
}

func (s *system) expectRows(want ...string) {
	s.t.Helper()
	if got := slices.Sorted(slices.Values(sinktest.Lines(s.Rows("t")))); !slices.Equal(got, want) {
		s.t.Errorf("the table has %q, want %q", got, want)
	}
}

func row(text string) record { return record{Value: sinktest.JSON("%s", text)} }

// event returns a change event without schemas.
func event(op string, id int, note string) record {
	image := map[bool]string{true: "before", false: "after"}[op == "d"]
	return record{
		Key:   sinktest.JSON(`{"id":%d}`, id),
		Value: sinktest.JSON(`{"op":%q,%q:{"id":%d,"note":%q},"source":{"connector":"mysql","db":"shop","ts_ms":1}}`, op, image, id, note),
	}
}

func TestAcceptance(t *testing.T) {
	tier.In(t, tier.Full)
	onEach(t, func(t *testing.T, s *system) {
		acceptance.Run(t, acceptance.Sink{
			Binary:    plugintest.Build(t, plugin),
			Connector: s.product,
			Config:    s.config,
			Wrong:     sinktest.With(s.config, "label.prefix=a b"),
			WrongKey:  "label.prefix",
			Record:    func(i int) (key, value connectapi.Value) { return key, sinktest.JSON(`{"id":%d}`, i) },
			Check: func(t *testing.T, n int) {
				if got := len(s.Rows("acceptance")); got < n {
					t.Errorf("the table has %d different rows, want %d", got, n)
				}
			},
		})
	})
}

func TestTheLastChangeOfAKeyWins(t *testing.T) {
	tier.In(t, tier.Full)
	onEach(t, func(t *testing.T, s *system) {
		k := s.start(appliesChanges...)
		k.Write(event("c", 1, "first"), event("c", 2, "first"), event("c", 3, "first"))

		k.Write(event("u", 1, "second"), event("u", 1, "third"), event("d", 2, "first"), record{Key: event("d", 2, "").Key},
			event("c", 4, "new"), record{Key: event("d", 3, "").Key}, event("u", 4, table.DefaultPlaceholder), event("t", 0, ""))

		s.expectRows("id=1 note=third", "id=4 note=new")
		k.Expect(k.Sent, 9)
		k.AwaitCondition(table.CodeDeletesLost, "truncate")
	})
}

func TestDeletesThatAreNotEnabledAreReported(t *testing.T) {
	tier.In(t, tier.Full)
	s := newSystem(t, "doris")
	k := s.start("converter.mode=debezium_ingestion")

	k.Write(event("c", 1, "kept"), event("d", 1, "kept"))

	s.expectRows("id=1 note=kept")
	k.AwaitCondition(table.CodeDeletesLost, "enable.delete=true")
}

func TestDeletesWorkWithAListOfColumns(t *testing.T) {
	tier.In(t, tier.Full)
	s := newSystem(t, "doris")
	k := s.start(append(appliesChanges, "sink.properties.columns=id,note,day=ifnull(note,id)")...)

	k.Write(event("c", 1, "gone"), event("c", 2, "kept"), event("d", 1, "gone"))

	s.expectRows("id=2 note=kept")
}

func TestFieldsFillColumnsInAnotherCase(t *testing.T) {
	tier.In(t, tier.Full)
	onEach(t, func(t *testing.T, s *system) {
		s.Columns = map[string]string{"customerid": "INT", "Note": "VARCHAR"}
		schema := connectapi.NewStruct("row").Field("CustomerID", connectapi.Int32Schema).MustBuild()
		k := s.start()

		k.Write(row(`{"CustomerId":1,"note":"a"}`), record{Value: sinktest.Struct(t, schema, map[string]any{"CustomerID": int32(2)})},
			row(`{"NOTE":"other","Note":"exact"}`))

		s.expectRows("Note=a customerid=1", "Note=exact", "customerid=2")
	})
}

func TestColumnsThatCantBeReadAreReported(t *testing.T) {
	tier.In(t, tier.Full)
	s := newSystem(t, "doris")
	k := s.start()

	k.Write(row(`{"n":0}`))

	s.expectRows("n=0")
	k.AwaitCondition(codeColumnsUnknown, "privilege")
}

func TestBytesForABinaryColumnAreReported(t *testing.T) {
	tier.In(t, tier.Full)
	s := newSystem(t, "starrocks")
	s.Columns = map[string]string{"image": "VARBINARY"}
	schema := connectapi.NewStruct("row").Field("image", connectapi.BytesSchema).MustBuild()
	k := s.start()

	k.Write(record{Value: sinktest.Struct(t, schema, map[string]any{"image": []byte{1}})})

	k.AwaitCondition(codeBytesAsText, "column image of table shop.t")
}

func TestRecordsWaitForTheirPartition(t *testing.T) {
	tier.In(t, tier.Full)
	onEach(t, func(t *testing.T, s *system) {
		k := s.start()

		k.Write(row(`{"n":"now"}`), row(`{"n":"later"}`))

		k.AwaitCondition(table.CodeTableSuspended, "no partition")
		k.Expect(0)
	})
}

func TestValuesAreWrittenAsSQLHasThem(t *testing.T) {
	tier.In(t, tier.Full)
	s := newSystem(t, "starrocks")
	schema := connectapi.NewStruct("row").
		Field("at", connectapi.NewTimestamp().MustBuild()).
		Field("day", connectapi.NewDate().MustBuild()).
		Field("price", connectapi.NewDecimal(2).MustBuild()).
		Field("ratio", connectapi.Float64Schema).MustBuild()
	k := s.start("database.time_zone=Asia/Tokyo", table.UnfitValuesKey+"=warn")

	k.Write(record{Value: sinktest.Struct(t, schema, map[string]any{
		"at": int64(1_700_000_000_250), "day": int32(3_000_000), "ratio": math.NaN(),
		"price": connectapi.Decimal{Unscaled: big.NewInt(-1250), Scale: 2},
	})}, record{Value: connectapi.NewValue(connectapi.StringSchema, []byte("{\n\"text\": 1}"))})

	s.expectRows("at=2023-11-15 07:13:20.25 day=9999-12-31 price=-12.50", "text=1")
	k.AwaitCondition(table.CodeNotFinite, "ratio of shop.t")
	k.AwaitCondition(table.CodeDateOutOfRange, "day of shop.t")
}

func TestOnlyBadRecordsFail(t *testing.T) {
	tier.In(t, tier.Full)
	onEach(t, func(t *testing.T, s *system) {
		k := s.start()

		k.Write(row(`{"n":0}`), row(`{"n":"bad"}`), row(`[2]`), row(`{"n":3}`), record{}, row(`{"n":5}`))

		s.expectRows("n=0", "n=3", "n=5")
		k.Expect(k.Sent, 1, 2)
	})
}

func TestRowsThatTheServerLeavesOutAreReported(t *testing.T) {
	tier.In(t, tier.Full)
	s := newSystem(t, "doris")
	k := s.start("sink.properties.max_filter_ratio=1")

	k.Write(row(`{"n":0}`), row(`{"n":"bad"}`))

	s.expectRows("n=0")
	k.AwaitCondition(table.CodeRecordsDropped, "shop.t")
}

func TestALoadWhoseResponseIsLostIsNotRepeated(t *testing.T) {
	tier.In(t, tier.Full)
	onEach(t, func(t *testing.T, s *system) {
		var requests atomic.Int32
		s.Intercept = func(w http.ResponseWriter, serve func(http.ResponseWriter)) {
			switch requests.Add(1) {
			case 1:
				serve(httptest.NewRecorder())
				panic(http.ErrAbortHandler)
			case 2:
				_, _ = io.WriteString(w, `{"Status": "Label Already Exists", "ExistingJobStatus": "RUNNING"}`)
			default:
				serve(w)
			}
		}
		k := s.start()

		k.Write(row(`{"n":0}`))
		k.Write(row(`{"n":0}`))

		s.expectRows("n=0", "n=0")
		k.Expect(2)
	})
}

func TestSinkWaitsForItsServer(t *testing.T) {
	tier.In(t, tier.Full)
	s := newSystem(t, "starrocks")
	var isBack atomic.Bool
	s.Intercept = func(w http.ResponseWriter, serve func(http.ResponseWriter)) {
		if isBack.Load() {
			serve(w)
		} else {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}
	k := s.start()

	k.WriteAfterWait("StarRocks responds with 503", func() { isBack.Store(true) }, row(`{"n":0}`))

	s.expectRows("n=0")
}

func TestAnotherFrontendTakesOver(t *testing.T) {
	tier.In(t, tier.Full)
	s := newSystem(t, "starrocks")
	broken := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer broken.Close()
	k := s.start("starrocks.http.url=" + broken.URL + "," + s.Address)

	k.Write(row(`{"n":0}`))

	s.expectRows("n=0")
}

func TestRecordsWaitForTheRightPasswordAndDatabase(t *testing.T) {
	tier.In(t, tier.Full)
	for setting, want := range map[string]string{"doris.password=wrong": "Check its password", "doris.database=gone": "unknown database"} {
		k := newSystem(t, "doris").start(setting)

		k.Write(row(`{"n":0}`))

		k.AwaitCondition(table.CodeTableSuspended, want)
		k.Expect(0)
	}
}

func TestValidationNamesTheWrongSetting(t *testing.T) {
	definition, err := Sink.Definition()
	if err != nil {
		t.Fatal(err)
	}

	config := sinktest.With(map[string]string{"doris.urls": "host", "doris.user": "root"}, appliesChanges...)
	for _, setting := range []string{
		"doris.urls=root:secret@host", "doris.topic2table.map=a", "database.time_zone=Mars", "sink.properties.format=csv",
		"sink.properties.group_commit=async_mode", "sink.properties.where=a\nb", `sink.properties.jsonpaths=["$.id"]`,
	} {
		findings, err := definition.Validate(t.Context(), sinktest.With(config, setting))

		if key, _, _ := strings.Cut(setting, "="); err != nil || len(findings) != 1 || findings[0].Key != key {
			t.Errorf("%s: got %+v, %v", setting, findings, err)
		}
	}
}
