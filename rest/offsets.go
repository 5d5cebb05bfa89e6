package rest

import (
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/offsets"
)

// offsetHandlers serve the offsets of connectors.
type offsetHandlers struct {
	worker   Worker
	services connectorServices
	peers    *peerGroup
}

func (h offsetHandlers) route(engine *gin.Engine) {
	root := engine.Group("", requireReady(h.worker))
	root.GET("/connectors/:name/offsets", respond(timed(h.getOffsets)))

	// Kafka Connect would ignore dry_run. So the calls that have it are also served under a path that only we have.
	for _, path := range []string{"/connectors/:name/offsets", "/api/v1/connectors/:name/offsets"} {
		root.PATCH(path, refusePipeline, h.peers.atLeader(repeatable, h.alterOffsets))
		root.DELETE(path, refusePipeline, h.peers.atLeader(repeatable, h.resetOffsets))
	}
}

func (h offsetHandlers) getOffsets(ctx context.Context, c *gin.Context) (response, error) {
	committed, err := h.services.connectorsOf(c).Offsets(ctx, pathParam(c, "name"))
	return success(committed), err
}

func (h offsetHandlers) alterOffsets(c *gin.Context) (response, error) {
	var body api.OffsetsRequest
	if err := decodeBody(c, &body); err != nil {
		return response{}, err
	}
	request, err := parseOffsetsRequest(body)
	if err != nil {
		return response{}, err
	}
	return h.editOffsets(c, request)
}

func (h offsetHandlers) resetOffsets(c *gin.Context) (response, error) {
	return h.editOffsets(c, offsets.Request{To: offsets.Deleted})
}

func (h offsetHandlers) editOffsets(c *gin.Context, request offsets.Request) (_ response, err error) {
	if err := checkQuery(c, "dry_run", "stop"); err != nil {
		return response{}, err
	}
	var options api.OffsetsOptions
	if options.DryRun, err = boolQuery(c, "dry_run"); err != nil {
		return response{}, err
	}
	if options.Stop, err = boolQuery(c, "stop"); err != nil {
		return response{}, err
	}

	ctx, cancel := requestContext(c)
	defer cancel()
	result, err := h.worker.EditOffsets(ctx, pathParam(c, "name"), request, options)
	return success(result), err
}

func parseOffsetsRequest(body api.OffsetsRequest) (request offsets.Request, err error) {
	request.Topic = body.Topic

	hasOffsets := len(body.Offsets) > 0
	switch {
	case body.Topic != "" && body.To == "":
		err = api.Errorf(http.StatusBadRequest, `"topic" is only for a request with "to"`)
	case hasOffsets && body.To != "":
		err = api.Errorf(http.StatusBadRequest, `the request has both "offsets" and "to": give only one`)
	case hasOffsets:
		request.Positions, err = parsePositions(body.Offsets)
	case body.To == "":
		err = api.Errorf(http.StatusBadRequest, "Partitions / offsets need to be provided for an alter offsets request")
	case body.To == api.Earliest:
		request.To = offsets.Earliest
	case body.To == api.Latest:
		request.To = offsets.Latest
	default:
		request.To = offsets.AtTime
		if request.Time, err = time.Parse(time.RFC3339, body.To); err != nil || request.Time.Unix() < 0 {
			err = api.Errorf(http.StatusBadRequest,
				`"to" is %.100q: it must be earliest, latest, or a time since 1970 such as 2026-01-31T10:00:00Z`, body.To)
		}
	}
	return request, err
}

// parsePositions returns positions in canonical form. If a partition is named twice, the later offset counts.
func parsePositions(given []api.OffsetInfo) ([]connectapi.Position, error) {
	var positions []connectapi.Position
	indexes := map[connectapi.Partition]int{}
	for i, info := range given {
		partition, err := connectapi.CanonicalPartition(info.Partition)
		if err != nil {
			return nil, api.Errorf(http.StatusBadRequest, "offsets[%d].partition must be a flat JSON object: %v", i, err)
		}
		offset, err := connectapi.CanonicalOffset(info.Offset)
		if err != nil {
			return nil, api.Errorf(http.StatusBadRequest, "offsets[%d].offset must be a flat JSON object or null: %v", i, err)
		}

		if earlier, isRepeated := indexes[partition]; isRepeated {
			positions[earlier].Offset = offset
			continue
		}
		indexes[partition] = len(positions)
		positions = append(positions, connectapi.Position{Partition: partition, Offset: offset})
	}
	return positions, nil
}
