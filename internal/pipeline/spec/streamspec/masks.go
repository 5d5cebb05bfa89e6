package streamspec

import (
	"encoding/hex"
	"hash"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// JoinMasks returns the masks of two rules. If both mask a column, the mask that shows less counts.
func JoinMasks(a, b map[string]string) map[string]string {
	masks := map[string]string{}
	maps.Copy(masks, a)
	for column, mask := range b {
		if masks[column] != tablestream.Nulled {
			masks[column] = mask
		}
	}
	return masks
}

// These are the settings of a sink about the clear values that its tables got before a rule hid their columns.
const (
	PastValuesKey = "replica.past.values" // ErasePastValues or KeepPastValues; empty: such a table pauses

	ErasePastValues = "erase"
	KeepPastValues  = "keep"
)

// AppendHash appends the mask [tablestream.Hashed] of a value's text: its HMAC-SHA256 under the pipeline's secret, in hexadecimal digits. Equal
// values get equal hashes, so a masked column can still be a key or be joined. mac has that secret. dst and text may share memory.
func AppendHash(dst []byte, mac hash.Hash, text []byte) []byte {
	mac.Reset()
	mac.Write(text)

	start := len(dst)
	dst = mac.Sum(dst)
	dst = hex.AppendEncode(dst, dst[start:])
	return slices.Delete(dst, start, start+mac.Size())
}
