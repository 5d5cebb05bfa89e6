package plugins

import (
	"fmt"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// PipelineProtocol is the version of the pipeline protocol that this worker speaks.
const PipelineProtocol = connectpb.PipelineProtocolVersion

// CheckPipelineProtocol returns an error unless the plugin speaks the worker's pipeline protocol. It is called before a connector of
// the class sends or reads table streams. All other code can therefore take for granted that the plugins of a pipeline know what
// the worker knows.
//
// A class without endpoints passes. No pipeline can name it by a URL, so it only ever runs as a plain connector.
func (c *ConnectorClass) CheckPipelineProtocol() error {
	isPlain := c.Capabilities == nil || len(c.Capabilities.Endpoints) == 0
	if isPlain || c.PipelineProtocol == PipelineProtocol {
		return nil
	}

	speaks := fmt.Sprintf("speaks version %d", c.PipelineProtocol)
	if c.PipelineProtocol == 0 {
		speaks = "names no version"
	}
	return fmt.Errorf("the plugin %s (%s) %s of the pipeline protocol, and this worker needs version %d: rebuild the plugin "+
		"against this worker's connect-api, or install the version of the plugin made for it", c.Name, c.Path, speaks, PipelineProtocol)
}
