package statemachine

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/penstockio/penstock/broker/internal/index"
)

// Keys are the keys of a state machine in the index: all keys with some prefixes. It has those methods of
// store.StateMachine that are the same for every state machine, which therefore embed it.
type Keys struct {
	// FormatVersion must grow with every change to the keys or their values. Restore then has to convert snapshots of
	// earlier versions.
	FormatVersion uint8

	Prefixes []index.Prefix
}

// Version returns the version of the keys and values.
func (k Keys) Version() uint8 { return k.FormatVersion }

// Each calls f for every key, in order. Key and value are valid only during the call.
func (k Keys) Each(db *index.DB, f func(key, value []byte) error) error {
	for _, prefix := range k.Prefixes {
		it, err := db.Iter(index.PrefixRange(prefix))
		if err != nil {
			return err
		}
		if err := eachKey(it, prefix, f); err != nil {
			return err
		}
	}
	return nil
}

// eachKey calls f for every key of an iterator, and closes it.
func eachKey(it *index.Iterator, prefix index.Prefix, f func(key, value []byte) error) (err error) {
	defer func() { err = errors.Join(err, it.Close()) }()

	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return fmt.Errorf("reading key %q of the index: %w", it.Key(), err)
		}
		if err := f(it.Key(), value); err != nil {
			return err
		}
	}

	if err := it.Error(); err != nil {
		return fmt.Errorf("reading prefix %q of the index: %w", byte(prefix), err)
	}
	return nil
}

// Snapshot writes all keys with their values. Each is the length of the key and of the value, as uvarints,
// and then both.
func (k Keys) Snapshot(at *index.Snapshot, w io.Writer) error {
	buffered := bufio.NewWriter(w)
	for _, prefix := range k.Prefixes {
		it, err := at.Iter(index.PrefixRange(prefix))
		if err != nil {
			return err
		}
		err = eachKey(it, prefix, func(key, value []byte) error { return writeItem(buffered, key, value) })
		if err != nil {
			return fmt.Errorf("writing a snapshot of prefix %q: %w", byte(prefix), err)
		}
	}

	if err := buffered.Flush(); err != nil {
		return fmt.Errorf("writing a snapshot: %w", err)
	}
	return nil
}

func writeItem(w *bufio.Writer, key, value []byte) error {
	lengths := binary.AppendUvarint(w.AvailableBuffer(), uint64(len(key)))
	lengths = binary.AppendUvarint(lengths, uint64(len(value)))
	for _, b := range [][]byte{lengths, key, value} {
		if _, err := w.Write(b); err != nil {
			return err
		}
	}
	return nil
}

// restoreBatchSize is how many bytes of a snapshot are put into one index batch.
const restoreBatchSize = 1 << 20

// Restore puts what Snapshot wrote into batches made by newBatch, which the caller commits.
func (k Keys) Restore(version uint8, r io.Reader, newBatch func() *index.Batch) error {
	if version != k.FormatVersion {
		return fmt.Errorf("reading a snapshot of prefix %q: version %d, this program knows %d",
			byte(k.Prefixes[0]), version, k.FormatVersion)
	}

	buffered := bufio.NewReader(r)
	var batch *index.Batch
	batchSize := 0
	for {
		key, value, err := readItem(buffered)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && !k.owns(key) {
			err = fmt.Errorf("key %q is not of the prefix", key)
		}
		if err != nil {
			return fmt.Errorf("reading a snapshot of prefix %q: %w", byte(k.Prefixes[0]), err)
		}

		if batch == nil || batchSize >= restoreBatchSize {
			batch, batchSize = newBatch(), 0
		}
		if err := batch.Set(key, value); err != nil {
			return fmt.Errorf("restoring prefix %q: %w", byte(k.Prefixes[0]), err)
		}
		batchSize += len(key) + len(value)
	}
}

// owns reports whether a key has one of the prefixes.
func (k Keys) owns(key []byte) bool {
	return len(key) > 0 && slices.Contains(k.Prefixes, index.Prefix(key[0]))
}

// maxItemSize bounds a key or a value in a snapshot, so that a damaged length can't take all memory.
const maxItemSize = 64 << 20

// readItem reads a key and its value. It returns io.EOF only if there is no further one.
func readItem(r *bufio.Reader) (key, value []byte, err error) {
	keySize, err := binary.ReadUvarint(r)
	if err != nil {
		return nil, nil, err // io.ErrUnexpectedEOF if the number is cut
	}
	valueSize, err := binary.ReadUvarint(r)
	if err != nil {
		return nil, nil, unexpectedEOF(err)
	}
	if keySize > maxItemSize || valueSize > maxItemSize {
		return nil, nil, fmt.Errorf("an item of %d and %d bytes", keySize, valueSize)
	}

	item := make([]byte, keySize+valueSize)
	if _, err := io.ReadFull(r, item); err != nil {
		return nil, nil, unexpectedEOF(err)
	}
	return item[:keySize], item[keySize:], nil
}

// unexpectedEOF returns io.ErrUnexpectedEOF for io.EOF, and every other error as it is.
func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
