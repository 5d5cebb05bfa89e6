// Package tierstore is the storage of immutable objects that tiered storage needs, as the interface Store. Folder keeps
// them in files, and package objstore in a bucket. Tests use package memorystore.
//
// A store of [Open] repeats no request. The package logs nothing. No error holds a credential.
//
// Invariants:
//
//  1. An object is there as a whole or not at all, and never changes.
//  2. Every call sees the outcome of the calls that have returned before it, also those of other processes.
//  3. A call that has failed may have had its effect, or may still have it.
//  4. fs.ErrNotExist is about one object. A missing bucket or folder is another error.
package tierstore
