package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// apiVersions returns the kinds and versions of requests that the broker supports (KIP-35, KIP-511).
//
// From version 5 on, a client can name the cluster and the node that it expects here. If this is another one, the
// client is told to connect to its bootstrap servers again.
func (s *Server) apiVersions(r *request) response {
	req := r.body.(*kmsg.ApiVersionsRequest)
	if req.Version >= 3 {
		if !isSoftwareName(req.ClientSoftwareName) || !isSoftwareName(req.ClientSoftwareVersion) {
			return response{body: newApiVersionsResponse(req.Version, kerr.InvalidRequest.Code)}
		}
	}

	if req.Version >= 5 {
		hasCluster, hasNode := req.ClusterID != nil, req.NodeID >= 0
		if hasCluster != hasNode {
			return response{body: newApiVersionsResponse(req.Version, kerr.InvalidRequest.Code)}
		}
		if hasCluster && (*req.ClusterID != s.config.ClusterID || req.NodeID != s.config.NodeID) {
			return response{body: newApiVersionsResponse(req.Version, kerr.RebootstrapRequired.Code)}
		}
	}
	return response{body: newApiVersionsResponse(req.Version, noError)}
}

// unsupportedApiVersions returns the response to an ApiVersions with a version that is not supported. It has
// version 0, which every client can read.
func unsupportedApiVersions() kmsg.Response {
	return newApiVersionsResponse(0, kerr.UnsupportedVersion.Code)
}

func newApiVersionsResponse(version, errorCode int16) kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.Version = version
	resp.ErrorCode = errorCode
	for _, api := range apis {
		versions := kmsg.NewApiVersionsResponseApiKey()
		versions.ApiKey = int16(api.key)
		versions.MinVersion, versions.MaxVersion = api.minVersion, api.maxVersion
		resp.ApiKeys = append(resp.ApiKeys, versions)
	}

	if version >= 4 { // older clients fail on a feature whose lowest version is 0
		const name, level = "share.version", 1
		resp.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{{Name: name, MaxVersion: level}}
		resp.FinalizedFeaturesEpoch = 0
		resp.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{
			{Name: name, MinVersionLevel: level, MaxVersionLevel: level},
		}
	}
	return resp
}

// isSoftwareName reports whether s can be a client's name or version (KIP-511): letters and digits, with dots
// and dashes between them.
func isSoftwareName(s string) bool {
	if s == "" {
		return false
	}
	for i := range len(s) {
		c := s[i]
		isAlphanumeric := '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		isInside := i > 0 && i < len(s)-1
		isSeparator := c == '.' || c == '-'
		if !isAlphanumeric && !(isInside && isSeparator) {
			return false
		}
	}
	return true
}
