package bucketlog

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/penstockio/penstock/broker/datadir"
)

// claim is the content of the object by which a data directory takes a bucket over.
type claim struct {
	Format  int          `json:"format"`
	Cluster datadir.UUID `json:"cluster_uuid,omitzero"`
	Token   string       `json:"token"`            // random, for each start
	Holder  *Holder      `json:"holder,omitempty"` // of a lease
}

const (
	claimFormat       = 1
	leasedClaimFormat = 2

	claimNameFormat = "owner-%010d"
	maxClaimBytes   = 4 << 10
)

func claimName(epoch uint32) string { return fmt.Sprintf(claimNameFormat, epoch) }

func parseClaimName(name string) (epoch uint32, ok bool) {
	_, err := fmt.Sscanf(name, claimNameFormat, &epoch)
	return epoch, err == nil && claimName(epoch) == name
}

func (c claim) encode() []byte {
	content, _ := json.Marshal(c) // it has nothing that could fail
	return append(content, '\n')
}

var (
	errSuperseded = errors.New("another broker of this cluster has taken the object store over")
	errClaimLost  = errors.New("the object store has lost this broker's claim")
)

// readClaim returns the newest claim of a listing, which must have one. A damaged claim has the format 0.
func (b bucket) readClaim(ctx context.Context, l *listing) (c claim, err error) {
	content := make([]byte, min(max(l.claimSize, 1), maxClaimBytes))
	if err := b.readAt(ctx, claimName(l.newestClaim), content, 0); err != nil {
		return c, err
	}
	if json.Unmarshal(content, &c) != nil {
		c = claim{}
	}
	return c, nil
}

// readNewestClaim is readClaim for a broker without a lease.
func (b bucket) readNewestClaim(ctx context.Context, l *listing) (claim, error) {
	c, err := b.readClaim(ctx, l)
	switch {
	case err != nil || c.Format == claimFormat:
		return c, err
	case c.Format == leasedClaimFormat:
		return c, fmt.Errorf("%s is the data directory of penstock sync: give broker.tier.url another prefix", b.store.URL())
	}
	return c, fmt.Errorf("%s is damaged, or was written by a newer version; `penstock restore --from` makes a new claim",
		b.url(claimName(l.newestClaim)))
}

// nextEpoch returns the epoch of the claim that fences all writers so far.
func (l *listing) nextEpoch() uint32 { return max(l.newestClaim, l.newest().epoch) + 1 }

// createClaim creates a claim, unless it is there already. It fails if another one has the epoch.
func (b bucket) createClaim(ctx context.Context, epoch uint32, c claim) error {
	content := [][]byte{c.encode()}
	if err := b.create(ctx, claimName(epoch), content); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := b.confirmClaim(ctx, epoch, c); err != nil {
		return err
	}

	switch err := b.create(ctx, claimName(epoch), content); {
	case err == nil:
		return fmt.Errorf("%s ignores If-None-Match, so two brokers could overwrite each other's data: "+
			"use an object store with conditional writes", b.store.URL())
	case !errors.Is(err, fs.ErrExist):
		return err
	}
	return nil
}

// confirmClaim returns nil if a claim is there, and is the newest. The first shows that this is still the same bucket,
// and not an empty one in its place.
func (b bucket) confirmClaim(ctx context.Context, epoch uint32, c claim) error {
	switch err := b.readAt(ctx, claimName(epoch+1), make([]byte, 1), 0); {
	case err == nil:
		return errSuperseded
	case !errors.Is(err, errDamaged):
		return err
	}

	wanted := c.encode()
	found := make([]byte, len(wanted))
	err := b.readAt(ctx, claimName(epoch), found, 0)
	if errors.Is(err, errDamaged) || err == nil && !bytes.Equal(found, wanted) {
		return errClaimLost
	}
	return err
}
