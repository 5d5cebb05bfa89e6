package source

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// Other servers speak MongoDB's protocol, and even open a change stream, but can't resume one as this source does. A task would
// run until it first loses its connection, so validation looks for them.

var documentDBHost = regexp.MustCompile(`(?i)\.docdb(-elastic)?\.amazonaws\.com(\.cn)?(:\d+)?$`)

func unsupportedServer(sign string) error {
	return fmt.Errorf("%s. Amazon DocumentDB is not supported, because this source resumes a change stream with startAfter and "+
		"MongoDB's resume tokens. Use MongoDB 4.2 or later, or read the collections once with penstock copy", sign)
}

// checkChangeStreams returns an error unless the server opens and resumes the change stream that the settings need.
func (d deployment) checkChangeStreams(ctx context.Context) error {
	if d.isCopy() {
		return nil
	}
	resumes := d.SnapshotMode != "initial_only"
	if resumes {
		if err := d.checkHosts(ctx); err != nil {
			return err
		}
	}

	now, err := d.clusterTime(ctx)
	if err != nil {
		return err
	}
	changes, err := d.watch(ctx, position{time: now})
	if err != nil {
		return err
	}
	defer server.Close(changes)

	if token := changes.ResumeToken(); resumes && token != nil {
		return d.checkResumption(ctx, token)
	}
	return nil
}

// checkHosts recognizes DocumentDB by the names that it gives its members, so a tunnel or an alias does not hide it.
func (d deployment) checkHosts(ctx context.Context) error {
	response, err := d.command(ctx, "isMaster")
	if err != nil && !server.HasCode(err, notInStableAPI, commandNotFound) {
		return err
	}

	var members struct{ Hosts []string }
	_ = bson.Unmarshal(response, &members) // a router names none
	if slices.ContainsFunc(members.Hosts, documentDBHost.MatchString) {
		return unsupportedServer("the server is Amazon DocumentDB")
	}
	return nil
}

const commandNotFound, notInStableAPI = 59, 323

func (d deployment) checkResumption(ctx context.Context, token bson.Raw) error {
	at, err := timeOf(token)
	if err != nil {
		return unsupportedServer("the server's resume tokens are not those of MongoDB")
	}

	changes, err := d.watch(ctx, position{time: at, token: token})
	switch {
	case err == nil:
		server.Close(changes)
	case strings.Contains(err.Error(), "startAfter"):
		return unsupportedServer("the server refuses startAfter")
	}
	return err
}
