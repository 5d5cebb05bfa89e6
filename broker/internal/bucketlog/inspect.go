package bucketlog

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/internal/tierstore"
)

// Status says what a restore would find in an object store. It has the same fields as broker.TierStatus.
type Status struct {
	ClusterID  string    // as Kafka shows it
	Epoch      uint32    // of the newest claim
	Time       time.Time // all that was acknowledged before is there
	WasStopped bool      // see Restored

	Objects      int   // with packs
	Bytes        int64 // of those
	RestoreBytes int64 // the part that a restore downloads
	OtherBytes   int64 // of objects that are being uploaded, or wait for their deletion

	Damage []error
}

// Inspect returns the status of an object store, and changes nothing. Of damage it finds what a listing shows.
func Inspect(ctx context.Context, store tierstore.Store) (Status, error) {
	status, _, err := newBucket(store).inspect(ctx)
	return status, err
}

func (b bucket) inspect(ctx context.Context) (Status, packSet, error) {
	l, err := b.list(ctx)
	if err != nil {
		return Status{}, nil, err
	}
	s, damage, err := b.loadRestorePoint(ctx, &l)
	if err != nil {
		return Status{}, nil, err
	}

	status := Status{
		ClusterID:  base64.RawURLEncoding.EncodeToString(s.meta.ClusterUUID[:]),
		Epoch:      l.newestClaim,
		Time:       s.head.time,
		WasStopped: s.wasStopped(&l),
		Objects:    len(s.packs),
		Damage:     addDamage(damage, b.missingPacks(&l, s.packs)...),
	}
	for _, p := range s.packs {
		status.Bytes += l.sizes[p.object]
		status.RestoreBytes += p.indexSize()
	}
	for _, size := range l.sizes {
		status.OtherBytes += size
	}
	status.OtherBytes -= status.Bytes
	return status, slices.DeleteFunc(s.packs, func(p *pack) bool { return !l.has(p) }), nil
}

// missingPacks returns an error for each pack whose object a listing lacks.
func (b bucket) missingPacks(l *listing, packs packSet) (damage []error) {
	for _, p := range packs {
		if !l.has(p) {
			damage = append(damage, fmt.Errorf("%s: %w", b.url(p.object.name()), errDamaged))
		}
	}
	return damage
}

// Verify is Inspect, but downloads and checks every pack. A broker may go on writing meanwhile.
func Verify(ctx context.Context, store tierstore.Store) (Status, error) {
	b := newBucket(store)
	status, packs, err := b.inspect(ctx)
	if err != nil {
		return status, err
	}

	damaged := map[objectID]error{}
	buffer := make([]byte, checkBufferBytes)
	for _, p := range packs {
		if _, err := b.check(ctx, p, buffer); errors.Is(err, errDamaged) {
			damaged[p.object] = err
		} else if err != nil {
			return status, err
		}
	}
	if len(damaged) == 0 {
		return status, nil
	}

	// The broker may have deleted some since the first look.
	if status, packs, err = b.inspect(ctx); err != nil {
		return status, err
	}
	for _, p := range packs {
		if err := damaged[p.object]; err != nil {
			status.Damage = append(status.Damage, err)
		}
	}
	return status, nil
}
