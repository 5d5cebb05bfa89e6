package e2e

import (
	"fmt"
	"net"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestConfigurationOnThePageOfClickHouse(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := configurationCase{Input: "event", Target: "default.customers"}
	c.runExampleOn(t, "../../../docs/connectors/clickhouse-sink.md")
}

func (c *configurationCase) prepareClickHouse(t *testing.T) (readTarget func() string) {
	server := testenv.SharedClickHouse(t)
	c.Config["port"], c.Config["username"] = strconv.Itoa(server.Port), testenv.ClickHouseUser
	c.Config["password"] = testenv.ClickHousePassword
	return func() string { return fmt.Sprint(server.Query("SELECT * FROM " + c.Target + " FINAL")) }
}

func (c *configurationCase) prepareStreamLoad(t *testing.T) (readTarget func() string) {
	standIn := testenv.StartStreamLoad(t, c.get("connector.class"))
	_, port, _ := net.SplitHostPort(standIn.Address)
	c.replace("doris.http.port", port)
	c.replace("starrocks.http.url", standIn.Address)
	return func() string { return fmt.Sprint(standIn.Rows(c.Target)) }
}
